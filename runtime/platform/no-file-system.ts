/** The error for file access in a browser. It is apart from `node-host.ts`, which a page loads on demand. */
import { ProtocolError } from "../../dsl/errors.ts";

export function noFileSystem(): never {
  throw new ProtocolError({
    code: "Storage",
    what: "this platform has no file system",
    todo: "In a browser, open the device with `Home`, which uses IndexedDB",
  });
}
