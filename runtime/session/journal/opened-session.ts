/** Reads a session from its opening record. */
import { openedStep, readRecord } from "../../event/record.ts";
import type { Session } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";

/** Returns the session as its opening record states it, with unparsed params. */
export function sessionOn(ledger: Ledger, id: string): Session | undefined {
  const records = ledger.events({ session: id, step: openedStep }).map(readRecord);
  const opened = records.find((record) => record.kind === "opened");
  return opened && { ...opened.session, account: ledger.account, origin: opened.origin };
}
