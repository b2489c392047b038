/** Builds the arguments of `onOrphan` for an orphan in a session's manifest, without running its roles. */
import type { Session } from "../../../runtime/event/session.ts";
import type { BareOrphan } from "../../../runtime/session/journal/kept-orphan.ts";
import { sessionOn } from "../../../runtime/session/journal/opened-session.ts";
import { loggableOrphan } from "../../../runtime/session/journal/orphan.ts";
import type { Orphan } from "../../../runtime/session/journal/orphan.ts";
import { restore } from "../../../runtime/value/snapshot.ts";
import type { SessionCopy } from "../roles/run-scope.ts";
import { clientOf, unopenedClient } from "../views.ts";
import type { Client } from "../views.ts";

/**
 * Returns the arguments of `onOrphan`. A session that never began has no participants, and its id in
 * the store stands in for that on the ledger.
 * @param sender the serialized user who gave the answer, if the orphan is an answer to a prompt
 */
export function orphanArguments(
  { context, replica, events }: SessionCopy,
  orphan: BareOrphan,
  sender: string | undefined,
): readonly [orphan: Orphan & { readonly user: unknown }, client: Client] {
  const { manifest } = replica;
  const client = clientOf(context, manifest, events.ledger) ?? unopenedClient(context, manifest);
  const { session: id, params, participants } = client;
  const session: Session = sessionOn(events.ledger, id) ?? {
    id,
    account: "",
    protocol: context.served.name,
    digest: manifest.digest,
    params,
    participants,
    origin: { kind: "opened", bytes: new Uint8Array() },
  };
  const user = sender === undefined ? client.user : restore(sender);
  return [loggableOrphan(orphan, { user, session }), client];
}
