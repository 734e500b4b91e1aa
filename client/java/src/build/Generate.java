import com.google.protobuf.DescriptorProtos.*;
import java.io.File;
import java.nio.file.*;
import java.util.*;

/**
 * Writes the Java code of the API: Generate PROTOC PROTO_FOLDER OUT.
 *
 * <p>protoc writes the messages. This program writes the class Calls, with a method for each verb and each query.
 */
public class Generate {
    /** The number of the option `get` in options.proto. Methods with it only read. */
    private static final int GET = 51001;
    private static final String PACKAGE = "gongji.v1";

    public static void main(String[] arguments) throws Exception {
        String protoc = arguments[0];
        Path out = Path.of(arguments[2]), set = out.resolveSibling("api.binpb");
        if (Files.exists(out)) {
            Files.walk(out).sorted(Comparator.reverseOrder()).map(Path::toFile).forEach(File::delete);
        }
        Files.createDirectories(out.resolve("gongji/client"));
        run(List.of(protoc, "-I" + arguments[1], "-o" + set, "--include_imports", "--include_source_info",
            "gongji/v1/ledger.proto"));

        // The option does not stand in the files, because it would rename the classes that others have made from them.
        FileDescriptorSet.Builder api = FileDescriptorSet.parseFrom(Files.readAllBytes(set)).toBuilder();
        List<String> command = new ArrayList<>(List.of(protoc, "--descriptor_set_in=" + set, "--java_out=" + out));
        StringBuilder methods = new StringBuilder();
        for (FileDescriptorProto.Builder file : api.getFileBuilderList()) {
            if (!file.getPackage().equals(PACKAGE)) continue;
            file.getOptionsBuilder().setJavaMultipleFiles(true);
            command.add(file.getName());
            verbs(file.build(), methods);
            queries(file.build(), methods);
        }
        Files.write(set, api.build().toByteArray());
        run(command);
        Files.writeString(out.resolve("gongji/client/Calls.java"), String.join("\n",
            "// Generated from the API by Generate.java.",
            "package gongji.client;",
            "",
            "import com.google.protobuf.Message;",
            "import com.google.protobuf.Parser;",
            "import java.util.function.Consumer;",
            "",
            "/** The verbs and queries of a {@link Client}. */",
            "public abstract class Calls {",
            "    Calls() {}",
            "",
            "    abstract gongji.v1.Transaction.Builder envelope();",
            "",
            "    abstract <T> T query(String path, Message request, Parser<T> parser) throws LedgerException;",
            "",
            "    abstract <T> void list(String path, Message request, Parser<T> parser, Consumer<? super T> parts)",
            "        throws LedgerException;",
            methods + "}\n"));
    }

    private static void verbs(FileDescriptorProto file, StringBuilder code) {
        for (int m = 0; m < file.getMessageTypeCount(); m++) {
            DescriptorProto message = file.getMessageType(m);
            if (!message.getName().equals("Transaction")) continue;
            for (int f = 0; f < message.getFieldCount(); f++) {
                FieldDescriptorProto field = message.getField(f);
                if (!field.hasOneofIndex() || !message.getOneofDecl(field.getOneofIndex()).getName().equals("call")) continue;
                String name = field.getJsonName();
                code.append(comment(file, List.of(4, m, 2, f), " <p>Nothing is sent before {@link Client#submit}.\n"));
                code.append(String.format(
                    "    public gongji.v1.Transaction prepare(%s call) {\n        return envelope().set%s(call).build();\n    }\n",
                    field.getTypeName().substring(1), Character.toUpperCase(name.charAt(0)) + name.substring(1)));
            }
        }
    }

    private static void queries(FileDescriptorProto file, StringBuilder code) {
        for (int s = 0; s < file.getServiceCount(); s++) {
            ServiceDescriptorProto service = file.getService(s);
            for (int m = 0; m < service.getMethodCount(); m++) {
                MethodDescriptorProto method = service.getMethod(m);
                // The streams of the service Ledger never end.
                boolean reads = method.getOptions().getUnknownFields().hasField(GET) && !method.getServerStreaming();
                if (!reads && !service.getName().equals("Query")) continue;
                String name = Character.toLowerCase(method.getName().charAt(0)) + method.getName().substring(1);
                String path = "/" + PACKAGE + "." + service.getName() + "/" + method.getName();
                String form = method.getServerStreaming()
                    ? "    public void %1$s(%2$s request, Consumer<? super %3$s> parts) throws LedgerException {\n"
                        + "        list(\"%4$s\", request, %3$s.parser(), parts);\n    }\n"
                    : "    public %3$s %1$s(%2$s request) throws LedgerException {\n"
                        + "        return query(\"%4$s\", request, %3$s.parser());\n    }\n";
                code.append(comment(file, List.of(6, s, 2, m), ""));
                code.append(String.format(
                    form, name, method.getInputType().substring(1), method.getOutputType().substring(1), path));
            }
        }
    }

    /** The comment of the item at a path of descriptor.proto, as Javadoc. */
    private static String comment(FileDescriptorProto file, List<Integer> path, String more) {
        String text = file.getSourceCodeInfo().getLocationList().stream().filter(it -> it.getPathList().equals(path))
            .map(SourceCodeInfo.Location::getLeadingComments).findFirst().orElse("");
        text = text.replace("&", "&amp;").replace("<", "&lt;").replace("*/", "*&#47;").replace("\\", "&#92;") + more;
        return "\n    /**\n" + text.replaceAll("(?m)^", "     *") + "     */\n";
    }

    private static void run(List<String> command) throws Exception {
        if (new ProcessBuilder(command).inheritIO().start().waitFor() != 0) throw new Exception("failed: " + command);
    }
}
