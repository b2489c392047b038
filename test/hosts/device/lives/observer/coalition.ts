/** Decrypts all that some members can with their key stores and every event. It follows none of the product's rules. */
import { ProtocolError } from "../../../../../dsl/index.ts";
import { packageIn, sealedShares } from "../../../../../hosts/device/account/kit-records.ts";
import { secretNotes } from "../../../../../hosts/device/account/secret-records.ts";
import { openEscrow } from "../../../../../hosts/device/account/secrets/old-escrow.ts";
import { idOfSplit, joinPieces } from "../../../../../hosts/device/account/secrets/pieces.ts";
import { lengthPrefixed } from "../../../../../runtime/crypto/hash.ts";
import { hkdf } from "../../../../../runtime/crypto/kdf.ts";
import { times } from "../../../../../runtime/crypto/ristretto.ts";
import { openAtRest } from "../../../../../runtime/crypto/vault.ts";
import { KEY_STEP } from "../../../../../runtime/event/computed.ts";
import { plaintextOf } from "../../../../../runtime/event/origin-keys.ts";
import { openedStep } from "../../../../../runtime/event/record.ts";
import { getOrMake } from "../../../../../runtime/get-or-make.ts";
import { SessionKeys } from "../../../../../runtime/ledger/session-keys.ts";
import { encode } from "../../../../../runtime/value/cbor.ts";
import { Plaintext } from "./evidence.ts";
import type { Evidence, Unsealed } from "./evidence.ts";
import { rebuild } from "./threshold-keys.ts";
import type { HeldShare } from "./threshold-keys.ts";

/** `AURE`, a version and a key id. */
const CIPHERTEXT_HEADER = 21;

export interface Members {
  /** Removed or lost. */
  readonly outsiders: readonly string[];
  /** They can also ask the devices for an application's threshold decryption. */
  readonly guardians: readonly string[];
}

export class Coalition {
  readonly #evidence: Evidence;
  readonly #members: readonly string[];
  readonly #unsealed: readonly Unsealed[];
  readonly #plaintexts: Plaintext[];
  /** The route to each data key, by its id. */
  readonly #routes = new Map<string, string>();

  static async of(evidence: Evidence, members: Members): Promise<Coalition> {
    const unsealed: Unsealed[] = [];
    for (const id of [...members.outsiders, ...members.guardians])
      unsealed.push(...(await evidence.unsealedBy(id)));
    return new Coalition(evidence, members, unsealed);
  }

  private constructor(evidence: Evidence, members: Members, unsealed: readonly Unsealed[]) {
    [this.#evidence, this.#unsealed] = [evidence, unsealed];
    this.#members = [...members.outsiders, ...members.guardians];
    this.#plaintexts = [
      evidence.clear,
      ...this.#members.map(
        (id) =>
          new Plaintext(`the key store of ${id}`, [...evidence.loot.of(id).dataKeys.values()]),
      ),
      ...unsealed.map(
        ({ record, bytes }) => new Plaintext(`a ${record.type} of ${record.author}`, [bytes]),
      ),
      ...this.#joinPieces(),
      ...this.#openOldEscrows(members.guardians.length > 0),
    ];
    this.#takeDataKeys();
    do this.#plaintexts.push(...this.#openSessions());
    while (this.#takeDataKeys());
  }

  /** Returns how the coalition reads these bytes, if it can. */
  find(needle: Uint8Array, ciphertext?: Uint8Array): string | undefined {
    const route = this.#plaintexts.find((one) => one.contains(needle))?.route;
    if (route !== undefined || ciphertext === undefined) return route;
    return this.#withDataKey((_, key) => decrypt(ciphertext, key).contains(needle));
  }

  findInDocuments(needle: Uint8Array): string | undefined {
    return this.#withDataKey((id, key) => this.#evidence.documentsUnder(id, key).contains(needle));
  }

  #withDataKey(opens: (id: string, key: Uint8Array) => boolean): string | undefined {
    const [id] = this.#dataKeys().find(([one, key]) => opens(one, key)) ?? [];
    return id === undefined ? undefined : `the data key ${id}, from ${this.#routes.get(id)}`;
  }

  #dataKeys(): readonly (readonly [string, Uint8Array])[] {
    return [...this.#evidence.dataKeys].filter(([id]) => this.#routes.has(id));
  }

  /** Returns true if the plaintexts have a further one. */
  #takeDataKeys(): boolean {
    const before = this.#routes.size;
    for (const [id, key] of this.#evidence.dataKeys) {
      const route = this.find(key);
      if (route !== undefined) this.#routes.set(id, route);
    }
    return this.#routes.size > before;
  }

  /** It also tries fewer pieces than a split claims to need. */
  #joinPieces(): readonly Plaintext[] {
    const batches = new Map<string, Map<string, Uint8Array>>();
    const add = (batch: string, guardian: string, piece: Uint8Array): unknown =>
      getOrMake(batches, batch, () => new Map<string, Uint8Array>()).set(guardian, piece);
    for (const { record, bytes } of this.#unsealed)
      if (secretNotes.ReleasedPiece.matches(record))
        add(record.payload.batch, record.author, bytes);
      else if (secretNotes.EscrowPiece.matches(record))
        add(idOfSplit(record.payload.split), record.payload.to, bytes);
    const records = this.#evidence.events.filter(secretNotes.EscrowPiece.matches);
    const splits = new Map(records.map(({ payload: { split } }) => [idOfSplit(split), split]));
    return [...splits].flatMap(([id, split]) => {
      const pieces = batches.get(id);
      if (pieces === undefined) return [];
      return new Plaintext(`the pieces of ${[...pieces.keys()].join()}`, joinPieces(split, pieces));
    });
  }

  #openOldEscrows(hasOracle: boolean): readonly Plaintext[] {
    const { events, loot } = this.#evidence;
    const sharesOf = (ids: readonly string[]): readonly HeldShare[] =>
      ids.flatMap((id) => [...loot.of(id).shares.values()].map((share) => [id, share] as const));
    const ofKits = this.#unsealed.flatMap(({ record, bytes: secret }): readonly HeldShare[] => {
      const publicPackage = sealedShares.matches(record) ? packageIn(record) : undefined;
      return publicPackage === undefined ? [] : [[record.author, { publicPackage, secret }]];
    });
    return events.filter(secretNotes.EscrowedDataKey.matches).flatMap(({ payload: escrow }) => {
      const own = rebuild(escrow.groupKey, [...sharesOf(this.#members), ...ofKits]);
      const secret =
        own ?? (hasOracle ? rebuild(escrow.groupKey, sharesOf(loot.holders)) : undefined);
      if (secret === undefined) return [];
      const key = openEscrow(
        escrow,
        [{ identifier: 1, element: times(escrow.ephemeral, secret) }],
        1,
      );
      const means = own === undefined ? "a threshold decryption" : "a rebuilt key";
      return key === undefined ? [] : new Plaintext(`an ElGamal escrow and ${means}`, [key]);
    });
  }

  #openSessions(): readonly Plaintext[] {
    const evidence = this.#evidence;
    const keys = new SessionKeys((id, step) =>
      (evidence.sessions.get(id) ?? []).filter((event) => event.step === step),
    );
    keys.add(this.#dataKeys().map(([, key]) => key));
    keys.add(this.#members.flatMap((id) => evidence.loot.of(id).signing));
    for (const { record, bytes } of this.#unsealed)
      if (record.step === KEY_STEP) keys.addUnsealed(record, bytes);
    return [...evidence.sessions].flatMap(([id, events]) => {
      const origin = keys.originOf(id);
      const content = origin && plaintextOf(origin);
      if (content === undefined) return [];
      const messages = events.filter(({ step }) => step !== openedStep).map(keys.decrypt);
      const parts = [content.params, ...messages.map(({ payload }) => payload)];
      return new Plaintext(
        `the key record of session ${id}`,
        parts.map((part) => encode(part)),
      );
    });
  }
}

function decrypt(ciphertext: Uint8Array, dataKey: Uint8Array): Plaintext {
  const key = hkdf(dataKey, "aura/encryption/v1", "application", 32);
  const aad = lengthPrefixed(ciphertext.subarray(0, CIPHERTEXT_HEADER), "");
  try {
    return new Plaintext("", [openAtRest(ciphertext.subarray(CIPHERTEXT_HEADER), key, aad)]);
  } catch (error) {
    if (error instanceof ProtocolError) return new Plaintext("", []);
    throw error;
  }
}
