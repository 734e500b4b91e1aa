/**
 * Pays with the ledger, reads it, and follows its feed. Begin with {@link gongji.client.Client#of}.
 *
 * <p>The messages are in the package {@code gongji.v1}. The jar has the classes of {@code com.google.protobuf} under the name
 * {@code gongji.shaded.protobuf}. The logger {@code gongji.client} of {@code java.util.logging} has each failed attempt at
 * the level {@code FINE}.
 */
package gongji.client;
