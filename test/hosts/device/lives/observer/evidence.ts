/** The public material of a finished life, and the decryptions that several coalitions have in common. */
import assert from "node:assert/strict";
import { pieceSubject } from "../../../../../hosts/device/account/secrets/batches.ts";
import { idOfSplit } from "../../../../../hosts/device/account/secrets/pieces.ts";
import { unsealWith } from "../../../../../hosts/device/account/secrets/recipients.ts";
import { releaseSubject } from "../../../../../hosts/device/account/secrets/released-pieces.ts";
import { packageIn, sealedShares } from "../../../../../hosts/device/account/kit-records.ts";
import { secretNotes } from "../../../../../hosts/device/account/secret-records.ts";
import { Assembly } from "../../../../../hosts/device/documents/assembly.ts";
import { PieceCodec } from "../../../../../hosts/device/documents/pieces.ts";
import { toHex } from "../../../../../runtime/crypto/hash.ts";
import { KEY_STEP } from "../../../../../runtime/event/computed.ts";
import { EVENT_LIMITS, readEvent } from "../../../../../runtime/event/envelope.ts";
import { copiesIn } from "../../../../../runtime/event/key-record.ts";
import { isEncrypted } from "../../../../../runtime/event/origin-keys.ts";
import { openedStep, readRecord } from "../../../../../runtime/event/record.ts";
import { getOrMake } from "../../../../../runtime/get-or-make.ts";
import type { SignedEvent } from "../../../../../runtime/index.ts";
import type { Loot } from "./loot.ts";

/** Bytes that a coalition can read, and how it got them. */
export class Plaintext {
  readonly route: string;
  readonly #bytes: Buffer;
  readonly #searches = new Map<Uint8Array, boolean>();

  constructor(route: string, parts: readonly Uint8Array[]) {
    [this.route, this.#bytes] = [route, Buffer.concat(parts)];
  }

  contains(needle: Uint8Array): boolean {
    return getOrMake(this.#searches, needle, () => this.#bytes.includes(Buffer.from(needle)));
  }
}

/** What a record has sealed to one member. */
export interface Unsealed {
  readonly record: SignedEvent;
  readonly bytes: Uint8Array;
}

export class Evidence {
  readonly loot: Loot;
  readonly events: readonly SignedEvent[];
  /** The events of each encrypted session. */
  readonly sessions = new Map<string, SignedEvent[]>();
  readonly clear: Plaintext;
  /** Every data key that any device had, by id. It serves only to recognise one in a plaintext. */
  readonly dataKeys: ReadonlyMap<string, Uint8Array>;
  readonly #unsealed = new Map<string, Promise<readonly Unsealed[]>>();
  readonly #logs = new Map<string, Plaintext>();

  constructor(loot: Loot) {
    const seen = [...loot.events.values()];
    this.loot = loot;
    this.events = seen;
    for (const event of seen.filter(({ step }) => step === openedStep).map(asSigned)) {
      const record = readRecord(event);
      if (record.kind === "opened" && isEncrypted(record.origin))
        this.sessions.set(event.session, []);
    }
    for (const event of seen) this.sessions.get(event.session)?.push(asSigned(event));
    const stored = [...seen.map(({ bytes }) => bytes), ...[...loot.messages.values()].flat()];
    this.clear = new Plaintext("the ledger or the relay, where it is not encrypted", stored);
    this.dataKeys = new Map(loot.holders.flatMap((id) => [...loot.of(id).dataKeys]));
  }

  unsealedBy(member: string): Promise<readonly Unsealed[]> {
    return getOrMake(this.#unsealed, member, async () => {
      const found: Unsealed[] = [];
      for (const record of this.events) {
        const [subject, sealed] = sealedTo(member, record) ?? [];
        if (subject === undefined || sealed === undefined) continue;
        for (const secret of this.loot.of(member).sealing) {
          const bytes = await unsealWith(secret, record.account, subject, sealed);
          if (bytes !== undefined) found.push({ record, bytes });
        }
      }
      return found;
    });
  }

  /** Returns all documents that were ever posted under a data key. */
  documentsUnder(id: string, key: Uint8Array): Plaintext {
    return getOrMake(this.#logs, id, () => {
      const { device, messages } = this.loot;
      const [codec, assembly] = [device && new PieceCodec({ id, key }, device), new Assembly()];
      const batches = (messages.get(codec?.channel ?? "") ?? []).flatMap((message) => {
        const opened = codec?.open(message);
        const batch = opened?.kind === "piece" ? assembly.add(opened.piece) : undefined;
        return batch === undefined ? [] : [batch];
      });
      return new Plaintext(`the documents under the data key ${id}`, batches);
    });
  }
}

/** A member's ledger returns its events decrypted. */
function asSigned({ bytes }: SignedEvent): SignedEvent {
  const reading = readEvent(new Uint8Array(bytes), EVENT_LIMITS);
  return reading.ok ? reading.event : assert.fail(reading.detail);
}

function sealedTo(
  member: string,
  event: SignedEvent,
): readonly [subject: string, sealed: Uint8Array | undefined] | undefined {
  if (event.step === KEY_STEP) return [`session ${event.session}`, copiesIn(event).get(member)];
  if (secretNotes.WrappedDataKey.matches(event) && event.payload.to === member)
    return [event.payload.id, event.payload.sealed];
  if (secretNotes.EscrowPiece.matches(event) && event.payload.to === member) {
    const { split, basis, sealed } = event.payload;
    return [pieceSubject(idOfSplit(split), basis.height), sealed];
  }
  if (secretNotes.ReleasedPiece.matches(event) && event.payload.to === member)
    return [releaseSubject(event.payload.batch), event.payload.sealed];
  if (sealedShares.matches(event) && event.payload.to === member)
    return [toHex(packageIn(event)?.hash ?? new Uint8Array()), event.payload.sealed];
  return undefined;
}
