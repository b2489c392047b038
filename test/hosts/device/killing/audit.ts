/** What must never be found on a device, however often it died. */
import { existsSync } from "node:fs";
import { completedStep } from "../../../../runtime/event/record.ts";
import { membersOf } from "../../../../runtime/event/session.ts";
import { toHex } from "../../../../runtime/index.ts";
import type { Ledger } from "../../../../runtime/index.ts";
import { bytes, fits, record } from "../../../../runtime/schema.ts";

const committed = record<{ commitment: Uint8Array }>({ commitment: bytes(64) });
const signed = record<{ share: Uint8Array }>({ share: bytes(32) });

/** Nonces that were committed to twice, or signed with and not marked as burnt: they give a key share away. */
export function looseNonces(ledger: Ledger, device: string, marks: string): readonly string[] {
  const places = new Map<string, string>();
  return ledger.state.sessions().flatMap(({ id: session }) =>
    ledger.events({ session, type: "CommitNonces" }).flatMap(({ author, iteration, payload }) => {
      if (!fits(committed, payload)) return [];
      const nonces = toHex(payload.commitment);
      const place = `${author} ${session} ${iteration}`;
      const before = places.get(nonces);
      places.set(nonces, place);
      const share = ledger
        .events({ session, type: "ShareSignature", authors: [device] })
        .find((event) => event.iteration === iteration && author === device);
      const isLoose = fits(signed, share?.payload) && !existsSync(`${marks}/${nonces}`);
      return before !== undefined || isLoose ? [place] : [];
    }),
  );
}

/** Sessions whose result was to be saved: the device has said that it is done, and has not saved it. */
export function unsavedResults(ledger: Ledger, device: string, results: string): readonly string[] {
  return ledger.state
    .sessions()
    .filter(({ id: session, protocol, participants }) => {
      const roles = Object.keys(participants).filter((role) =>
        membersOf(participants, role).includes(device),
      );
      const isDone = (role: string): boolean =>
        ledger.events({ session, step: completedStep(role), authors: [device] }).length > 0;
      return protocol === "secret-sharing" && roles.length > 0 && roles.every(isDone);
    })
    .map(({ id }) => id)
    .filter((session) => !existsSync(`${results}/${session}`));
}
