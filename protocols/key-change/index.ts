/** The plan of a key change. Internal: `AccountDevice` runs it. */
export { keyChange as keyChangeProtocol } from "./generated/key-change.protocol.ts";
