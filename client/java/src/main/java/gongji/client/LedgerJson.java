package gongji.client;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor.JavaType;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import gongji.v1.Outcome;
import gongji.v1.Reason;
import gongji.v1.ReasonText;
import java.io.IOException;
import java.io.StringReader;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Consumer;

/** Converts the messages of {@code gongji.v1} to and from the JSON of a node's HTTP port. */
public final class LedgerJson {
    /** The texts that stand beside each reason. No message has such a field. */
    private static final String REASON_TEXT = "reason_text";
    /** The name in JSON of OUTCOME_DONE with an application for quota. */
    private static final String PENDING = "OUTCOME_PENDING";
    /** A result can contain a result, so a text could be deeper than the stack. */
    private static final int DEPTH_MAX = 32;
    private static final JsonFormat.Printer PRINTER = JsonFormat.printer().preservingProtoFieldNames().includingDefaultValueFields();

    private LedgerJson() {}

    /** Writes one line, with the field names of the .proto files, numbers of 64 bits as strings, and the texts of each reason. */
    public static String print(Message message) {
        try {
            JsonElement json = JsonParser.parseString(PRINTER.print(message));
            forEachObject(json, LedgerJson::addReasonText);
            forEachObject(json, LedgerJson::namePending);
            return json.toString();
        } catch (InvalidProtocolBufferException foreign) {
            throw new IllegalArgumentException(foreign.getMessage(), foreign);
        }
    }

    /**
     * Reads a message, such as {@code Transaction.class}.
     *
     * @throws IllegalArgumentException if the text is not JSON, or a field is unknown to this version, appears twice or has a
     *     value of another type. An amount must be in quotes.
     */
    public static <T extends Message> T parse(String json, Class<T> type) {
        Message.Builder message = builderOf(type);
        try (JsonReader reader = new JsonReader(new StringReader(json))) {
            checkMessage(reader, message.getDescriptorForType(), 0);
            if (reader.peek() != JsonToken.END_DOCUMENT) throw new IOException("text follows the object");
        } catch (IOException broken) {
            throw new IllegalArgumentException("the text is not a JSON object", broken);
        }
        JsonElement checked = JsonParser.parseString(json);
        forEachObject(checked, fields -> renameOutcome(fields, PENDING, Outcome.OUTCOME_DONE.name()));
        try {
            // The only unknown field that has passed the check is REASON_TEXT.
            JsonFormat.parser().ignoringUnknownFields().merge(checked.toString(), message);
        } catch (InvalidProtocolBufferException wrong) {
            throw new IllegalArgumentException(wrong.getMessage(), wrong);
        }
        return type.cast(message.build());
    }

    private static Message.Builder builderOf(Class<? extends Message> type) {
        try {
            return (Message.Builder) type.getMethod("newBuilder").invoke(null);
        } catch (ReflectiveOperationException abstractType) {
            throw new IllegalArgumentException(type.getName() + " is not a message of the API", abstractType);
        }
    }

    private static void forEachObject(JsonElement json, Consumer<JsonObject> change) {
        if (json.isJsonArray()) json.getAsJsonArray().forEach(item -> forEachObject(item, change));
        if (!json.isJsonObject()) return;
        json.getAsJsonObject().entrySet().forEach(field -> forEachObject(field.getValue(), change));
        change.accept(json.getAsJsonObject());
    }

    private static void namePending(JsonObject fields) {
        if (!(fields.get("events") instanceof JsonArray)) return;
        for (JsonElement event : fields.getAsJsonArray("events")) {
            if (event.isJsonObject() && event.getAsJsonObject().has("application_made")) renameOutcome(fields, Outcome.OUTCOME_DONE.name(), PENDING);
        }
    }

    private static void renameOutcome(JsonObject fields, String from, String to) {
        if (new JsonPrimitive(from).equals(fields.get("outcome"))) fields.addProperty("outcome", to);
    }

    private static void addReasonText(JsonObject fields) {
        JsonElement name = fields.get("reason");
        EnumValueDescriptor reason = name != null && name.isJsonPrimitive() ? Reason.getDescriptor().findValueByName(name.getAsString()) : null;
        if (reason == null || reason.getNumber() == Reason.REASON_UNSPECIFIED_VALUE) return;
        ReasonText text = Failure.textOf(Reason.valueOf(reason));
        JsonObject texts = new JsonObject();
        texts.addProperty("zh", text.getZh());
        texts.addProperty("en", text.getEn());
        texts.addProperty("hint_zh", text.getHintZh());
        texts.addProperty("hint_en", text.getHintEn());
        fields.add(REASON_TEXT, texts);
    }

    /** Refuses what a node refuses. JsonFormat alone would take the last of two amounts, and a number for a string. */
    private static void checkMessage(JsonReader reader, Descriptor type, int depth) throws IOException {
        require(reader.peek() == JsonToken.BEGIN_OBJECT, reader, "must be an object");
        require(depth < DEPTH_MAX, reader, "is nested too deeply");
        Set<FieldDescriptor> seen = new HashSet<>();
        reader.beginObject();
        while (reader.hasNext()) {
            String name = reader.nextName();
            FieldDescriptor field = type.getFields().stream().filter(it -> it.getName().equals(name) || it.getJsonName().equals(name))
                .findFirst().orElse(null);
            require(field != null || name.equals(REASON_TEXT) && type.findFieldByName("reason") != null, reader, "no such field");
            require(seen.add(field), reader, "appears twice");
            if (field == null || reader.peek() == JsonToken.NULL) {
                reader.skipValue();
            } else if (field.isRepeated()) {
                require(reader.peek() == JsonToken.BEGIN_ARRAY, reader, "must be a list");
                reader.beginArray();
                while (reader.hasNext()) checkValue(reader, field, depth);
                reader.endArray();
            } else {
                checkValue(reader, field, depth);
            }
        }
        reader.endObject();
    }

    private static void checkValue(JsonReader reader, FieldDescriptor field, int depth) throws IOException {
        JavaType type = field.getJavaType();
        JsonToken token = reader.peek();
        // A time is a message of another package, and a string in JSON.
        if (type == JavaType.MESSAGE && field.getMessageType().getFullName().startsWith("gongji.")) {
            checkMessage(reader, field.getMessageType(), depth + 1);
        } else if (type == JavaType.BOOLEAN) {
            require(token == JsonToken.BOOLEAN, reader, "must be true or false, without quotes");
            reader.nextBoolean();
        } else {
            boolean isText = type == JavaType.STRING || type == JavaType.BYTE_STRING || type == JavaType.MESSAGE;
            require(token == JsonToken.STRING || token == JsonToken.NUMBER && !isText, reader, isText ? "must be in quotes" : "has another type");
            String path = reader.getPath();
            String value = reader.nextString();
            boolean isName = type == JavaType.ENUM && token == JsonToken.STRING;
            if (isName && value.equals(PENDING) && field.getEnumType() == Outcome.getDescriptor()) return;
            if (isName && field.getEnumType().findValueByName(value) == null) throw wrong(path, "is not a value of " + field.getEnumType().getName());
        }
    }

    private static void require(boolean holds, JsonReader reader, String problem) {
        if (!holds) throw wrong(reader.getPath(), problem);
    }

    /** Gson's paths begin with "$.". */
    private static IllegalArgumentException wrong(String path, String problem) {
        return new IllegalArgumentException((path.equals("$") ? "the text" : path.substring(2) + ":") + " " + problem);
    }
}
