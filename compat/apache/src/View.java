package blumfeld.apache;

import static net.bytebuddy.matcher.ElementMatchers.isDeclaredBy;
import static net.bytebuddy.matcher.ElementMatchers.nameContains;
import static net.bytebuddy.matcher.ElementMatchers.not;

import java.lang.reflect.Field;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.util.Collection;
import java.util.Optional;
import java.util.stream.Stream;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.description.modifier.Visibility;
import net.bytebuddy.dynamic.scaffold.subclass.ConstructorStrategy;
import net.bytebuddy.implementation.InvocationHandlerAdapter;
import org.objenesis.ObjenesisHelper;
import scala.Option;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Stands in for an object of Kafka's server. A call goes to the view's method with the same name and number of parameters. So one view
 * serves both versions of Kafka, although classes move between them from Scala to Java.
 */
interface View {
    /** An Error, so that the loops in which tests wait do not catch it. */
    final class NeedsObject extends Error {
        private static final long serialVersionUID = 1;

        NeedsObject(String what) {
            super("needs " + what);
        }
    }

    ClassValue<Class<?>> SUBCLASSES = new ClassValue<>() {
        @Override
        protected Class<?> computeValue(Class<?> type) {
            return new ByteBuddy().subclass(type, ConstructorStrategy.Default.NO_CONSTRUCTORS)
                .defineField("view", InvocationHandler.class, Visibility.PUBLIC)
                .method(not(isDeclaredBy(Object.class)).and(not(nameContains("$default$"))))
                .intercept(InvocationHandlerAdapter.toField("view"))
                .make().load(type.getClassLoader()).getLoaded();
        }
    };

    static Object answer(View view, Method asked, Object[] args) throws Throwable {
        for (Method own : view.getClass().getMethods()) {
            if (own.getName().equals(asked.getName()) && own.getParameterCount() == asked.getParameterCount()) {
                try {
                    own.setAccessible(true);
                    return convert(own.invoke(view, args), asked.getGenericReturnType());
                } catch (InvocationTargetException e) {
                    throw e.getCause();
                }
            }
        }
        throw new NeedsObject(asked.getDeclaringClass().getSimpleName() + "." + asked.getName());
    }

    static <T> T as(View view, Class<T> type) {
        Object standIn = ObjenesisHelper.newInstance(SUBCLASSES.get(type));
        try {
            standIn.getClass().getField("view").set(standIn, (InvocationHandler) (self, method, args) -> answer(view, method, args));
            for (Field field : type.getFields()) { // a field cannot be intercepted, so it gets its view now
                if (!Modifier.isStatic(field.getModifiers()) && Stream.of(view.getClass().getMethods()).anyMatch(m -> m.getName().equals(field.getName()))) {
                    field.setAccessible(true);
                    field.set(standIn, convert(view.getClass().getMethod(field.getName()).invoke(view), field.getGenericType()));
                }
            }
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
        return type.cast(standIn);
    }

    private static Object convert(Object value, Type wanted) {
        Type raw = wanted instanceof ParameterizedType p ? p.getRawType() : wanted;
        if (value instanceof Optional<?> optional && wanted instanceof ParameterizedType p) {
            Optional<?> converted = optional.map(v -> convert(v, p.getActualTypeArguments()[0]));
            return raw == Option.class ? Option.apply(converted.orElse(null)) : converted;
        } else if (value instanceof View view) {
            return as(view, (Class<?>) raw);
        } else if (value instanceof Collection<?> list && raw.getTypeName().startsWith("scala.")) {
            var scala = CollectionConverters.asScala(list);
            return raw.getTypeName().endsWith("Set") ? scala.toSet() : scala.toSeq();
        }
        return value;
    }
}
