package gongji.client;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import org.junit.Test;

/** A user's test can replace the client. The example of the page does so with Mockito. */
public class FakeTest {
    @Test
    public void theInterfaceHasEveryCallOfTheClient() throws NoSuchMethodException {
        for (Method call : Client.class.getMethods()) {
            if (call.getDeclaringClass() == Object.class || Modifier.isStatic(call.getModifiers())) continue;
            LedgerClient.class.getMethod(call.getName(), call.getParameterTypes());
        }
    }
}
