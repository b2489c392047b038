/** Reads a stored session's events without running it. */
import { memorySecrets } from "../../../runtime/event/erasable.ts";
import { assumeSigned } from "../../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { openPayload } from "../../../runtime/event/sealed.ts";
import { systemEntropy as random } from "../../../runtime/crypto/system-entropy.ts";
import type { Ledger } from "../../../runtime/ledger/ledger.ts";
import type { HistorySource } from "../../../runtime/session/history/reader.ts";
import { withSealingSecret } from "../../../runtime/session/parties/sealing.ts";
import { awaited, parseAccepted } from "../../../runtime/value/parse.ts";
import { PartyLedger } from "../../wire/ledger.ts";
import { SERVER } from "../../wire/roles.ts";
import type { ServedSessions } from "../registry/served-sessions.ts";
import { SEALING_SECRET } from "../roles/devices.ts";
import { partiesOf } from "../state/gathering.ts";
import { isOwnParty } from "../state/manifest.ts";
import { SessionSecrets } from "../store/session-secrets.ts";
import type { StoredSession } from "../store/session-store.ts";

/**
 * Reads a session from this process's memory if it is there, and otherwise from the store. The copy
 * in memory is also readable during a shutdown, by the actions that the shutdown waits for.
 */
export async function readSession(
  { resident, store }: ServedSessions,
  rowId: string,
): Promise<StoredSession | undefined> {
  const inMemory = await resident.get(rowId)?.stored();
  if (inMemory !== undefined) return inMemory;
  const loaded = await store.load(rowId);
  if (loaded === undefined) return undefined;
  const { manifest, events, secrets: edits } = loaded.revision;
  const secrets = new SessionSecrets(() => undefined);
  secrets.apply(edits);
  return { record: loaded.record, manifest, events, sealingSecret: secrets.load(SEALING_SECRET) };
}

export async function storedEvents(
  { store }: ServedSessions,
  rowId: string,
): Promise<readonly SignedEvent[]> {
  return (await store.load(rowId))?.revision.events ?? [];
}

/**
 * Rebuilds a session's ledger from its log. The log has only admitted events, so their signatures
 * are not verified again.
 */
export function storedLedger({ record, manifest, events }: StoredSession): Ledger {
  const { ledger } = new PartyLedger(partiesOf(manifest, record.key.signing.publicKey), SERVER);
  // Allow gaps in the authors' hash chains if compaction has removed old stream segments.
  ledger.hasGaps = manifest.dropped !== undefined;
  for (const event of events) {
    assumeSigned(event, ledger.state.member(event.author)?.signingKey);
    ledger.restore(event.bytes);
  }
  return ledger;
}

/**
 * Returns a function that decrypts messages sealed to the server's parties. It works until the
 * session's end erases their key.
 */
export function unsealer({
  record,
  manifest,
  sealingSecret: secret,
}: StoredSession): HistorySource["unseal"] {
  return async ({ event: { step, iteration, author, payload }, node, scope, receivers }) => {
    const [to = ""] = receivers[0]?.devices ?? [];
    if (secret === undefined || !isOwnParty(manifest, to)) return undefined;
    const keys = { id: to, random, signing: record.key.signing, erasable: memorySecrets() };
    const place = { session: scope.session, step, iteration, event: node.event, from: author, to };
    const device = withSealingSecret(keys, secret);
    const parsed = await awaited(
      await openPayload(payload, place, device, undefined, parseAccepted),
    );
    return "value" in parsed ? parsed.value : undefined;
  };
}
