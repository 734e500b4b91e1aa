import com.google.protobuf.DescriptorProtos;
import com.google.protobuf.DescriptorProtos.*;
import java.io.File;
import java.nio.file.*;
import java.util.*;

/**
 * Writes the Java code of the API: Generate PROTOC DESCRIPTORS OUT.
 *
 * <p>protoc writes the messages. This program writes the interface LedgerCalls, with a method for each transaction type
 * and each query, and its implementation Calls.
 */
public class Generate {
    /** The number of the option `get` in options.proto. Methods with it only read. */
    private static final int GET = 51001;
    private static final String PACKAGE = "gongji.v1";

    private static final StringBuilder DECLARATIONS = new StringBuilder();
    private static final StringBuilder IMPLEMENTATIONS = new StringBuilder();

    public static void main(String[] arguments) throws Exception {
        String protoc = arguments[0];
        Path out = Path.of(arguments[2]);
        Path set = out.resolveSibling("api.binpb");
        if (Files.exists(out)) {
            Files.walk(out).sorted(Comparator.reverseOrder()).map(Path::toFile).forEach(File::delete);
        }
        Files.createDirectories(out.resolve("gongji/client"));
        // Maven downloads a file without the right to run it.
        if (!new File(protoc).canExecute()) new File(protoc).setExecutable(true);

        Map<String, FileDescriptorProto> files = new LinkedHashMap<>();
        collect(FileDescriptorSet.parseFrom(Files.readAllBytes(Path.of(arguments[1]))), "gongji/v1/ledger.proto", files);
        // The committed copy of this file may be newer than protoc.
        files.put(DescriptorProtos.getDescriptor().getName(), DescriptorProtos.getDescriptor().toProto());

        FileDescriptorSet.Builder api = FileDescriptorSet.newBuilder().addAllFile(files.values());
        List<String> command = new ArrayList<>(List.of(protoc, "--descriptor_set_in=" + set, "--java_out=" + out));
        for (FileDescriptorProto.Builder file : api.getFileBuilderList()) {
            if (!file.getPackage().equals(PACKAGE)) continue;
            // The option does not stand in the files, because it would rename the classes that others have made from them.
            file.getOptionsBuilder().setJavaMultipleFiles(true);
            command.add(file.getName());
            transactionTypes(file.build());
            queries(file.build());
        }
        Files.write(set, api.build().toByteArray());
        if (new ProcessBuilder(command).inheritIO().start().waitFor() != 0) throw new Exception("failed: " + command);

        write(out.resolve("gongji/client/LedgerCalls.java"),
            "import java.util.function.Consumer;",
            "",
            "/** The transaction types and queries of a {@link LedgerClient}. */",
            "public interface LedgerCalls {" + DECLARATIONS + "}");
        write(out.resolve("gongji/client/Calls.java"),
            "import com.google.protobuf.Message;",
            "import com.google.protobuf.Parser;",
            "import java.util.function.Consumer;",
            "",
            "/** The transaction types and queries of a {@link Client}. */",
            "public abstract class Calls implements LedgerCalls {",
            "    Calls() {}",
            "",
            "    abstract gongji.v1.Transaction.Builder envelope();",
            "",
            "    abstract <T> T query(String path, Message request, Parser<T> parser) throws LedgerException;",
            "",
            "    abstract <T> void list(String path, Message request, Parser<T> parser, Consumer<? super T> parts)",
            "        throws LedgerException;",
            IMPLEMENTATIONS + "}");
    }

    /** Adds a file and all that it imports. */
    private static void collect(FileDescriptorSet all, String name, Map<String, FileDescriptorProto> files) {
        FileDescriptorProto file = all.getFileList().stream().filter(it -> it.getName().equals(name)).findFirst().orElseThrow();
        for (String imported : file.getDependencyList()) collect(all, imported, files);
        files.put(name, file);
    }

    private static void transactionTypes(FileDescriptorProto file) {
        for (int m = 0; m < file.getMessageTypeCount(); m++) {
            DescriptorProto message = file.getMessageType(m);
            if (!message.getName().equals("Transaction")) continue;
            for (int f = 0; f < message.getFieldCount(); f++) {
                FieldDescriptorProto field = message.getField(f);
                if (!field.hasOneofIndex() || !message.getOneofDecl(field.getOneofIndex()).getName().equals("call")) continue;
                String name = field.getJsonName();
                String type = field.getTypeName().substring(1);
                method(" Gives a {@link " + type + "} its request id and caller. Nothing is sent before {@link LedgerClient#submit}.\n",
                    "gongji.v1.Transaction prepare(" + type + " call)",
                    "return envelope().set" + Character.toUpperCase(name.charAt(0)) + name.substring(1) + "(call).build();");
            }
        }
    }

    private static void queries(FileDescriptorProto file) {
        for (int s = 0; s < file.getServiceCount(); s++) {
            ServiceDescriptorProto service = file.getService(s);
            for (int m = 0; m < service.getMethodCount(); m++) {
                MethodDescriptorProto method = service.getMethod(m);
                // The streams of the service Ledger never end.
                boolean reads = method.getOptions().getUnknownFields().hasField(GET) && !method.getServerStreaming();
                if (!reads && !service.getName().equals("Query")) continue;
                String name = Character.toLowerCase(method.getName().charAt(0)) + method.getName().substring(1);
                String request = method.getInputType().substring(1) + " request";
                String response = method.getOutputType().substring(1);
                String call = String.format("\"/%s.%s/%s\", request, %s.parser()", PACKAGE, service.getName(), method.getName(), response);
                String comment = comment(file, List.of(6, s, 2, m));
                if (method.getServerStreaming()) {
                    method(comment, "void " + name + "(" + request + ", Consumer<? super " + response + "> parts) throws LedgerException",
                        "list(" + call + ", parts);");
                } else {
                    method(comment, response + " " + name + "(" + request + ") throws LedgerException", "return query(" + call + ");");
                }
            }
        }
    }

    private static void method(String comment, String signature, String body) {
        DECLARATIONS.append("\n    /**\n" + comment.replaceAll("(?m)^", "     *") + "     */\n    " + signature + ";\n");
        IMPLEMENTATIONS.append("\n    @Override\n    public " + signature + " {\n        " + body + "\n    }\n");
    }

    /** The comment of the item at a path of descriptor.proto, as Javadoc. */
    private static String comment(FileDescriptorProto file, List<Integer> path) {
        String text = file.getSourceCodeInfo().getLocationList().stream().filter(it -> it.getPathList().equals(path))
            .map(SourceCodeInfo.Location::getLeadingComments).findFirst().orElse("");
        return text.replace("&", "&amp;").replace("<", "&lt;").replace("*/", "*&#47;").replace("\\", "&#92;");
    }

    private static void write(Path file, String... lines) throws Exception {
        Files.writeString(file, "// Generated from the API by Generate.java.\npackage gongji.client;\n\n" + String.join("\n", lines) + "\n");
    }
}
