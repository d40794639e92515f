package blumfeld.spring;

import java.util.Arrays;
import java.util.stream.Stream;
import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.ClassWriter;
import org.springframework.asm.FieldVisitor;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.Opcodes;
import org.springframework.asm.Type;

/**
 * Writes a class with the name and the public members of one of Spring's, which differ between its versions. Each method calls the one of
 * {@link EmbeddedBlumfeld} with the same parameters, or says that there is none.
 */
final class StandInWriter extends ClassVisitor {
  private static final String BASE = Type.getInternalName(EmbeddedBlumfeld.class);

  private final String refusal; // if not null, every method and constructor throws an exception with this message

  private StandInWriter(ClassWriter out, String refusal) {
    super(Opcodes.ASM7, out); // the compiler inlines this constant, so old versions of Spring must accept it too
    this.refusal = refusal;
  }

  static byte[] forwarding(byte[] original) {
    return write(original, null);
  }

  static byte[] refusing(byte[] original, String message) {
    return write(original, message);
  }

  private static byte[] write(byte[] original, String refusal) {
    ClassWriter out = new ClassWriter(ClassWriter.COMPUTE_MAXS);
    new ClassReader(original).accept(new StandInWriter(out, refusal), ClassReader.SKIP_CODE | ClassReader.SKIP_DEBUG);
    return out.toByteArray();
  }

  @Override
  public void visit(int version, int access, String name, String signature, String parent, String[] interfaces) {
    super.visit(version, access, name, null, refusal == null ? BASE : parent, interfaces);
  }

  @Override
  public FieldVisitor visitField(int access, String name, String descriptor, String signature, Object constant) {
    return constant == null ? null : super.visitField(access, name, descriptor, signature, constant);
  }

  @Override
  public MethodVisitor visitMethod(int access, String name, String descriptor, String signature, String[] exceptions) {
    if ((access & Opcodes.ACC_PUBLIC) == 0) return null;
    MethodVisitor code = super.visitMethod(access, name, descriptor, signature, exceptions);
    code.visitCode();
    if (refusal == null) {
      implement(code, access, name, descriptor);
    } else {
      raise(code, IllegalStateException.class, refusal);
    }
    code.visitMaxs(0, 0);
    code.visitEnd();
    return null;
  }

  private static void implement(MethodVisitor code, int access, String name, String descriptor) {
    String ours = (access & Opcodes.ACC_STATIC) == 0 ? find(name, descriptor) : null;
    if (ours == null) {
      raise(code, UnsupportedOperationException.class, Advice.unsupportedMethod(name));
    } else {
      forward(code, name, descriptor, ours);
    }
  }

  /** Returns the descriptor of our method or constructor, or null. */
  private static String find(String name, String descriptor) {
    Stream<String> candidates = name.equals("<init>")
        ? Arrays.stream(EmbeddedBlumfeld.class.getDeclaredConstructors()).map(Type::getConstructorDescriptor)
        : Arrays.stream(EmbeddedBlumfeld.class.getMethods()).filter(method -> method.getName().equals(name)).map(Type::getMethodDescriptor);
    String parameters = descriptor.substring(0, descriptor.indexOf(')') + 1);
    return candidates.filter(candidate -> candidate.startsWith(parameters)).findFirst().orElse(null);
  }

  private static void forward(MethodVisitor code, String name, String descriptor, String ours) {
    code.visitVarInsn(Opcodes.ALOAD, 0);
    int slot = 1;
    for (Type parameter : Type.getArgumentTypes(descriptor)) {
      code.visitVarInsn(parameter.getOpcode(Opcodes.ILOAD), slot);
      slot += parameter.getSize();
    }
    code.visitMethodInsn(Opcodes.INVOKESPECIAL, BASE, name, ours, false);
    Type result = Type.getReturnType(descriptor);
    if (!ours.equals(descriptor)) code.visitTypeInsn(Opcodes.CHECKCAST, result.getInternalName()); // a setter that returns its own class
    code.visitInsn(result.getOpcode(Opcodes.IRETURN));
  }

  private static void raise(MethodVisitor code, Class<? extends RuntimeException> exception, String message) {
    String type = Type.getInternalName(exception);
    code.visitTypeInsn(Opcodes.NEW, type);
    code.visitInsn(Opcodes.DUP);
    code.visitLdcInsn(message);
    code.visitMethodInsn(Opcodes.INVOKESPECIAL, type, "<init>", "(Ljava/lang/String;)V", false);
    code.visitInsn(Opcodes.ATHROW);
  }
}
