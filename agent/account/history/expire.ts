/** Proposes that old history is deleted, and votes on such a proposal. */
import { present } from "../../../dsl/present.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { signEvent } from "../../../runtime/event/envelope.ts";
import type { EventBody, SignedEvent } from "../../../runtime/event/envelope.ts";
import { MANIFEST } from "../../../runtime/ledger/archive/expiry.ts";
import type { History } from "../../../runtime/ledger/archive/history.ts";
import { requireAdmitted } from "../../../runtime/membership/cast-vote.ts";
import { type AccountContext } from "../context.ts";
import { keptByAccount } from "./keep.ts";
import {
  canExpire,
  expirable,
  expiryVote,
  manifestFor,
} from "../../../runtime/ledger/archive/expirable.ts";

export function expirableEvents(
  { ledger, time }: AccountContext,
  history: History,
  before: number,
): readonly SignedEvent[] {
  return expirable(history, before, keptByAccount(ledger, time.epoch()));
}

export function writeManifest(
  { ledger, device, time }: AccountContext,
  before: number,
  events: readonly SignedEvent[],
): void {
  const body: EventBody = {
    version: 1,
    account: ledger.account,
    session: toHex(device.random(32)),
    step: MANIFEST,
    iteration: before,
    author: device.id,
    nonce: 0,
    ...present({ previous: ledger.ends(device.id)[0] }),
    parents: [],
    epoch: time.epoch(),
    type: MANIFEST,
    payload: manifestFor(events),
    authorization: { kind: "device" },
  };
  requireAdmitted(ledger, signEvent(body, device.signing.secretKey, device.signing));
}

export async function voteToExpire(
  { ledger, time, keeper }: AccountContext,
  history: History,
  manifest: SignedEvent,
  before: number,
): Promise<void> {
  await keeper.vote(() =>
    canExpire(history, manifest, before, keptByAccount(ledger, time.epoch()))
      ? { type: "CommitSnapshot", payload: expiryVote(manifest) }
      : undefined,
  );
}
