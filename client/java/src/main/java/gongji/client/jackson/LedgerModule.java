package gongji.client.jackson;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.deser.Deserializers;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.google.protobuf.Message;
import gongji.client.LedgerJson;
import java.io.IOException;
import java.io.StringWriter;

/** Lets Jackson 2 read and write the messages of {@code gongji.v1} as {@link LedgerJson} does, also inside other objects. */
public final class LedgerModule extends SimpleModule {
    private static final long serialVersionUID = 1;
    private static final JsonFactory JSON = new JsonFactory();

    /** Creates the module, for {@code ObjectMapper.registerModule} or as a bean of Spring Boot. */
    public LedgerModule() {
        super("gongji");
        addSerializer(Message.class, new MessageSerializer());
    }

    @Override
    public void setupModule(SetupContext context) {
        super.setupModule(context);
        context.addDeserializers(new Deserializers.Base() {
            @Override
            public JsonDeserializer<?> findBeanDeserializer(JavaType type, DeserializationConfig config, BeanDescription bean) {
                Class<?> wanted = type.getRawClass();
                return Message.class.isAssignableFrom(wanted) ? new MessageDeserializer(wanted.asSubclass(Message.class)) : null;
            }
        });
    }

    private static final class MessageSerializer extends JsonSerializer<Message> {
        @Override
        public void serialize(Message message, JsonGenerator out, SerializerProvider provider) throws IOException {
            try (JsonParser printed = JSON.createParser(LedgerJson.print(message))) {
                printed.nextToken();
                out.copyCurrentStructure(printed);
            }
        }
    }

    private static final class MessageDeserializer extends JsonDeserializer<Message> {
        private final Class<? extends Message> type;

        MessageDeserializer(Class<? extends Message> type) {
            this.type = type;
        }

        @Override
        public Message deserialize(JsonParser in, DeserializationContext context) throws IOException {
            StringWriter text = new StringWriter();
            try (JsonGenerator copy = JSON.createGenerator(text)) {
                copy.copyCurrentStructure(in);
            }
            try {
                return LedgerJson.parse(text.toString(), type);
            } catch (IllegalArgumentException wrong) {
                throw JsonMappingException.from(in, wrong.getMessage(), wrong);
            }
        }
    }
}
