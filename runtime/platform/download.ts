/** The failure of a dynamic import, which in a page is a download. */
import { ProtocolError } from "../../dsl/errors.ts";

export class NotLoaded extends ProtocolError {}

export function failLoading(cause: unknown): never {
  throw new NotLoaded({
    code: "InvalidState",
    what: "the code for this operation could not be loaded",
    // Chromium does not repeat a failed import.
    todo: "Reload the page while it is online, and serve every chunk of its bundle",
    cause,
  });
}
