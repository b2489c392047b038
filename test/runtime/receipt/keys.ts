import type { Receipt } from "../../../runtime/index.ts";

/** The `keys` for `checkReceipt`, from a receipt that the reader's own device made. */
export function keysIn({ members }: Receipt): Record<string, string> {
  return Object.fromEntries(members.map(({ id, key }) => [id, key]));
}
