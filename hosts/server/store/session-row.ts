/**
 * Reads and writes one session in the tables, encrypted under the server's key. A session is a
 * *manifest* (its state, which each write replaces) and a log of events and secrets. A *stamp* is
 * the random prefix of encrypted data, and identifies one write. *Seat* rows index the session by
 * its clients' tokens and by the keys that sort it in `service.list`.
 */
import * as v from "valibot";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { labelled, toHex, utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { systemEntropy as random } from "../../../runtime/crypto/system-entropy.ts";
import { openAtRest, sealAtRest } from "../../../runtime/crypto/vault.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { sameValue } from "../../../runtime/value/canonical.ts";
import { decode, encode } from "../../../runtime/value/cbor.ts";
import { binary } from "../../wire/encoding.ts";
import { readEvents } from "../../wire/ledger.ts";
import { isOpen, tokensOf } from "../state/manifest.ts";
import type { Manifest } from "../state/manifest.ts";
import { indexKeys } from "../state/lists.ts";
import { hasOrphans } from "../state/orphans.ts";
import { endMark } from "./retention-queries.ts";
import type { ServerKey } from "./server-keys.ts";
import { stampOf } from "./session-tables.ts";
import type { SessionTables, SessionWrite, StoredManifest, StoredSeat } from "./session-tables.ts";
import { decodeManifest, encodeManifest } from "./stored-manifest.ts";

/**
 * A change to a stored secret: its name, the length of the prefix to keep, and the bytes to append.
 * `null` erases the secret.
 */
export type SecretEdit = readonly [name: string, kept: number, rest: Uint8Array | null];

/** One version of a session: its manifest, and the events and secrets added to the log. */
export interface Revision {
  readonly version: number;
  readonly manifest: Manifest;
  readonly events: readonly SignedEvent[];
  readonly secrets: readonly SecretEdit[];
}

export interface ManifestRow extends Pick<Revision, "version" | "manifest"> {
  readonly id: string;
  /** The values that `authenticate` returned, by the client's id. See `SessionRecord.users`. */
  readonly users?: ReadonlyMap<string, unknown>;
}

export interface WriteOptions {
  /** The time at which a process must next wake the session, or `Infinity` for never. */
  readonly due: number;
  /**
   * True to delete the secrets of earlier writes, because none is left or this write contains them
   * all.
   */
  readonly erasesSecrets: boolean;
  /** The manifest that this write replaces. Absent for a new session. */
  readonly before: Manifest | undefined;
}

/**
 * The encrypted parts of a session. Their names are authenticated with the ciphertext, so the
 * manifest keeps its stored name `head`.
 */
type Part = "head" | "events" | "secrets";

const LIMITS = { maxBytes: 2 ** 30, maxDepth: 3 };
const eventList = v.array(binary());
const editList = v.array(v.strictTuple([v.string(), v.number(), v.nullable(binary())]));

/**
 * Returns the `kind` column, which tells which processes can run a session: its protocol's digest
 * and its server's public key.
 */
export function kindOf(digest: string, { publicKey }: ServerKey): string {
  return `${digest} ${publicKey}`;
}

export function publicKeyIn(kind: string): string {
  return kind.slice(kind.lastIndexOf(" ") + 1);
}

/** Returns the `room` column for a room, a named session of several clients. */
export function roomHash(name: string): string {
  return toHex(labelled("aura/web/room/v1", name));
}

/**
 * Returns the row id of a session named by `service.start`. Its length differs from that of a
 * token's hash, so the two cannot collide.
 */
export function startedId(name: string): string {
  return toHex(labelled("aura/web/started/v1", name).subarray(0, 24));
}

export class SessionRow {
  readonly tables: SessionTables;
  readonly id: string;
  readonly key: ServerKey;
  /**
   * The manifest (session state) that was last written, or read with its log, and the stamp that
   * identifies its write.
   */
  #lastSeen: { readonly manifest: Manifest; readonly stamp: Uint8Array } | undefined;
  /**
   * The stamp of this object's latest write, which `truncate` passes to prove that the write is
   * still stored. It is the stamp of the write's events if there were any, since another process
   * may soon replace the manifest.
   */
  #writeStamp: Uint8Array | undefined;
  /**
   * The session's seat (index) rows, if this object wrote them. After a read they are unknown,
   * since an earlier release may have stored different rows for the same manifest.
   */
  #seats: readonly StoredSeat[] | undefined;

  constructor(tables: SessionTables, id: string, key: ServerKey) {
    this.tables = tables;
    this.id = id;
    this.key = key;
  }

  /**
   * Encrypts and writes a revision. Returns false if another write has taken its version, or
   * another session its room.
   */
  async write(
    { version, manifest, events, secrets }: Revision,
    options: WriteOptions,
  ): Promise<boolean> {
    const { due, erasesSecrets, before } = options;
    const seats = this.#seatRows(manifest);
    const changes = this.#seatChanges(seats, manifest, before);
    const seal = (part: Part, bytes: Uint8Array): Uint8Array =>
      sealAtRest(bytes, this.key.vault, this.#associatedData(part, version), random);
    const list = (part: Part, items: readonly unknown[]): Uint8Array | undefined =>
      items.length === 0 ? undefined : seal(part, encode(items));
    const sealed = seal("head", encodeManifest(manifest));
    const sealedEvents = list(
      "events",
      events.map(({ bytes }) => bytes),
    );
    const isWritten = await this.tables.write({
      id: this.id,
      version,
      replaces: this.#lastSeen?.stamp,
      kind: kindOf(manifest.digest, this.key),
      room: manifest.room && roomHash(manifest.room.name),
      session: manifest.session,
      isOpen: isOpen(manifest),
      due: due === Infinity ? undefined : due,
      expires: expiryOf(manifest),
      head: sealed,
      events: sealedEvents,
      secrets: manifest.isErased === true ? undefined : list("secrets", secrets),
      erasesSecrets,
      ...changes,
    });
    if (!isWritten) return false;
    this.#lastSeen = { manifest, stamp: stampOf(sealed) };
    if (changes.seats !== undefined) this.#seats = seats;
    this.#writeStamp = stampOf(sealedEvents ?? sealed);
    return true;
  }

  /** Deletes the log entries before `version`. See `SessionRecord.truncate`. */
  truncate(version: number): Promise<void> {
    return this.tables.truncate(this.id, version, this.#writeStamp);
  }

  /**
   * Reads the changes after version `after`. Returns `current` if there are none, and `lost` if the
   * session was deleted, replaced or rolled back. An `after` of 0 means that the caller has seen no
   * version, so a missing row is then no loss.
   */
  async read(after: number): Promise<Revision | "current" | "lost"> {
    const row = await this.tables.read(this.id, after);
    const known = this.#lastSeen;
    if (row === undefined) return after === 0 ? "current" : "lost";
    if (row.version <= after)
      return sameValue(stampOf(row.head), known?.stamp) ? "current" : "lost";
    if (publicKeyIn(row.kind) !== this.key.publicKey) return "lost";
    const revision = this.revisionOf(row);
    return known === undefined || isSameSession(known.manifest, revision.manifest)
      ? revision
      : "lost";
  }

  /** Deletes the session, unless it has changed since it was last read or written. */
  async delete(): Promise<boolean> {
    return this.#lastSeen !== undefined && this.tables.delete(this.id, this.#lastSeen.stamp);
  }

  /**
   * Decrypts a stored row and its log entries, and remembers its manifest as the one that the next
   * write replaces.
   * @throws ProtocolError `Storage` for a damaged session
   */
  revisionOf(row: NonNullable<Awaited<ReturnType<SessionTables["read"]>>>): Revision {
    const manifest = this.manifestOf(row);
    // Skip entries from before the last compaction, which may not have been deleted yet.
    const entries = row.entries.filter(
      ({ version }) => version >= (manifest.dropped?.version ?? 0),
    );
    const all = <Item>(part: "events" | "secrets", shape: v.GenericSchema<Item[]>): Item[] =>
      entries.flatMap(({ version, [part]: bytes }) =>
        bytes === undefined
          ? []
          : v.parse(shape, decode(this.#decrypt(part, version, bytes), LIMITS)),
      );
    const events = readEvents(all("events", eventList));
    const secrets = all("secrets", editList);
    this.#lastSeen = { manifest, stamp: stampOf(row.head) };
    this.#seats = undefined;
    return { version: row.version, manifest, events, secrets };
  }

  manifestOf({ version, head }: StoredManifest): Manifest {
    return decodeManifest(this.#decrypt("head", version, head));
  }

  /**
   * Computes the session's seat (index) rows to write: none if they are unchanged, a diff if the
   * stored rows are known and the session stays open, and otherwise all. The diff matters for a
   * large family, which has several rows per member, of which a write changes few.
   */
  #seatChanges(
    seats: readonly StoredSeat[],
    manifest: Manifest,
    before: Manifest | undefined,
  ): Pick<SessionWrite, "seats" | "unseated"> {
    if (before === undefined) return { seats };
    const stored = this.#seats ?? this.#seatRows(before);
    const added = seatsMissingFrom(seats, stored);
    const removed = seatsMissingFrom(stored, seats);
    if (added.length + removed.length === 0) return { seats: undefined };
    if (this.#seats === undefined || !isOpen(manifest)) return { seats };
    return { seats: added, unseated: removed.map(({ token }) => token) };
  }

  /**
   * Returns all rows that index the session: those for its clients' tokens, and those for its sort
   * keys in lists, which count against no user's limit.
   */
  #seatRows(manifest: Manifest): readonly StoredSeat[] {
    const keys = indexKeys(this.id, manifest).map((key) => this.tables.service + key);
    return [...tokensOf(manifest), ...keys.map((token) => ({ token, owner: undefined }))];
  }

  #decrypt(part: Part, version: number, sealed: Uint8Array): Uint8Array {
    try {
      return openAtRest(sealed, this.key.vault, this.#associatedData(part, version));
    } catch (cause) {
      throw new ProtocolError({
        code: "Storage",
        what: `the stored session ${this.id} is damaged`,
        todo: "Restore the database from a backup, or delete the session's rows",
        cause,
      });
    }
  }

  /** Returns the associated data that binds a ciphertext to its session, part and version. */
  #associatedData(part: Part, version: number): Uint8Array {
    return utf8ToBytes(`${this.id} ${part} ${version}`);
  }
}

/** Returns the `expires` column. Retention deletes no session without it. */
function expiryOf(manifest: Manifest): number | undefined {
  const { reportedAt } = manifest;
  return reportedAt === undefined || hasOrphans(manifest) ? undefined : endMark(reportedAt);
}

function seatsMissingFrom(
  seats: readonly StoredSeat[],
  others: readonly StoredSeat[],
): StoredSeat[] {
  const owners = new Map(others.map(({ token, owner }) => [token, owner]));
  return seats.filter(({ token, owner }) => !owners.has(token) || owners.get(token) !== owner);
}

/**
 * Returns false if the session was deleted and another has taken its row id. It compares the
 * creation time (`since`, and `order` in microseconds) and the id on the ledger (`session`), which
 * a new session gets only later.
 */
function isSameSession(earlier: Manifest, later: Manifest): boolean {
  return (
    earlier.since === later.since &&
    earlier.order === later.order &&
    (earlier.session ?? later.session) === later.session
  );
}
