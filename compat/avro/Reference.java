import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStreamWriter;
import java.io.PrintWriter;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.avro.AvroSchema;
import org.apache.flink.avro.shaded.org.apache.avro.AvroRuntimeException;
import org.apache.flink.avro.shaded.org.apache.avro.Schema;
import org.apache.flink.avro.shaded.org.apache.avro.SchemaCompatibility;
import org.apache.flink.avro.shaded.org.apache.avro.util.internal.Accessor;

/** Answers each line of its input, which is a pair of schemas, with a line of results. main.go describes the columns. */
public final class Reference {
  public static void main(String[] args) throws IOException {
    var in = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    var out = new PrintWriter(new OutputStreamWriter(System.out, UTF_8));
    for (String line; (line = in.readLine()) != null; ) {
      String[] columns = line.split("\t");
      AvroSchema a = parse(columns[0], columns[1], false);
      AvroSchema b = parse(columns[2], columns[3], false);
      String validity = (a != null) + " " + (b != null);
      out.println(a == null || b == null ? validity : String.join("\t", validity, a.canonicalString(), b.canonicalString(),
          normalized(columns[0], columns[1]), normalized(columns[2], columns[3]), a.rawSchema().toString(),
          "" + equal(a.rawSchema(), b.rawSchema(), new HashSet<>()), rules(a, b), rules(b, a)));
    }
    out.flush();
  }

  private static String normalized(String reference, String text) {
    AvroSchema schema = parse(reference, text, true);
    return schema == null ? "invalid default" : schema.normalize().canonicalString();
  }

  private static AvroSchema parse(String reference, String text, boolean checkDefaults) {
    try {
      return new AvroSchema(text, List.of(), reference.isEmpty() ? Map.of() : Map.of("reference", reference), null, checkDefaults);
    } catch (AvroRuntimeException e) {
      return null;
    }
  }

  /** Asks the client at each level, because this version overlooks docs and aliases inside of arrays and maps. */
  private static boolean equal(Schema a, Schema b, Set<String> seen) {
    if (!new AvroSchema(a).equals(new AvroSchema(b))) {
      return false;
    }
    if (a.getType() == Schema.Type.RECORD && !seen.add(a.getFullName())) {
      return true;
    }
    return IntStream.range(0, parts(a).size()).allMatch(i -> equal(parts(a).get(i), parts(b).get(i), seen));
  }

  private static List<Schema> parts(Schema schema) {
    return switch (schema.getType()) {
      case ARRAY -> List.of(schema.getElementType());
      case MAP -> List.of(schema.getValueType());
      case UNION -> schema.getTypes();
      case RECORD -> schema.getFields().stream().map(Schema.Field::schema).toList();
      default -> List.of();
    };
  }

  /** Removes the defaults that Avro calls invalid, because SchemaCompatibility would count on them. */
  private static void dropInvalidDefaults(Schema schema, Set<String> seen) {
    if (schema.getType() == Schema.Type.RECORD) {
      if (!seen.add(schema.getFullName())) {
        return;
      }
      for (Schema.Field field : schema.getFields()) {
        try {
          Accessor.createField(field.name(), field.schema(), null, Accessor.defaultValue(field), true, field.order());
        } catch (AvroRuntimeException e) {
          dropDefault(field);
        }
      }
    }
    parts(schema).forEach(part -> dropInvalidDefaults(part, seen));
  }

  private static void dropDefault(Schema.Field field) {
    try {
      var value = Schema.Field.class.getDeclaredField("defaultValue");
      value.setAccessible(true);
      value.set(field, null);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(e);
    }
  }

  private static String rules(AvroSchema reader, AvroSchema writer) {
    dropInvalidDefaults(reader.rawSchema(), new HashSet<>());
    try {
      return SchemaCompatibility.checkReaderWriterCompatibility(reader.rawSchema(), writer.rawSchema()).getResult().getIncompatibilities()
          .stream().map(i -> i.getType().name()).distinct().sorted().collect(Collectors.joining(" "));
    } catch (AvroRuntimeException e) {
      if (!e.getMessage().contains("matches multiple fields")) {
        throw e;
      }
      return "AMBIGUOUS_FIELD_ALIAS";
    }
  }
}
