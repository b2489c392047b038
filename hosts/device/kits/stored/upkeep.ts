/**
 * Keeps at the relay what a recovery kit reads before it can reach the recovery set: its card, the
 * channel key and the succession. Every member reads them for `status()`, and voters post what is missing.
 */
import { fromHex, labelled, sha256Hex, toHex } from "../../../../runtime/crypto/hash.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { Constitution, SignedEvent } from "../../../../runtime/index.ts";
import { copiedBy, copyEvents } from "../../../../runtime/ledger/kept-notes.ts";
import { allKits, isKitId } from "../../../../runtime/account/kit.ts";
import { integer, list, record, text } from "../../../../runtime/schema.ts";
import type { LogClient } from "../../../wire/log-client.ts";
import { voterIds } from "../../account/calls.ts";
import { KITS_SESSION, issuedKits, kitsOf } from "../../account/kit-records.ts";
import type { Kit, KitAtRelay } from "../../account/kit-records.ts";
import { SUCCESSION_LOG, encodeLink, follow, isVoted, linksFrom, readLink } from "./succession.ts";
import type { SuccessionLink } from "./succession.ts";
import type { DueWork } from "../../account/follow-up.ts";
import { beforeAdmission } from "../../account/recovery/admission.ts";
import { idsOf, lineageOf } from "../../account/sharing.ts";
import type { PositionStore } from "../../disk/mailbox-position.ts";
import { positionStore } from "../../disk/positions.ts";
import type { RelayConnection } from "../../network/account-relay.ts";
import type { DocumentCustody } from "../../documents/custody.ts";
import type { DeviceContext } from "../../context/device-context.ts";
import { DAY } from "../../folder/options.ts";
import { CARD_LOG, sealChannelKeys } from "./card-log.ts";
import { PermanentLog } from "./permanent-log.ts";
import { ON_MEMBERS } from "../../account/follow-up.ts";

/** What the device last saw at the relay, so that a kit also counts while it is offline. */
interface LastSeen {
  /** One `#digest` for each kit whose logs were complete. */
  readonly complete: readonly string[];
  /** The epoch at which the recovery set was last read from its start. */
  readonly rereadAt: number;
}

const lastSeen = record<LastSeen>({ complete: list(text()), rereadAt: integer() });

/** The logs on one connection. */
interface Logs {
  readonly client: LogClient;
  readonly succession: PermanentLog;
  /** By kit id. */
  readonly cards: Map<string, PermanentLog>;
}

/** A message that a log lacks. With `secret`, it is this device's own copy. */
interface Missing {
  readonly log: PermanentLog;
  readonly message: Uint8Array;
  readonly secret?: Uint8Array;
}

/** The proven links that follow a constitution. */
interface Path {
  readonly anchor: Constitution;
  readonly path: readonly SuccessionLink[];
}

export class KitUpkeep {
  readonly #open: DeviceContext;
  readonly #documents: DocumentCustody;
  readonly #lastSeen: PositionStore<LastSeen>;
  readonly #links = new WeakMap<Uint8Array, SuccessionLink | undefined>();
  /** The commits that the ledger has been given. It may have refused a part, which a thief can add to hold up every vote. */
  readonly #offered = new Set<string>();
  /** The channel key as sealed to each kit, by `channelDigest`. */
  readonly #sealedKeys = new Map<string, Uint8Array>();
  #logs: Logs | undefined;
  /** The channel key under which this device has last filled the recovery set. */
  #filledUnder: string | undefined;

  constructor(open: DeviceContext, documents: DocumentCustody) {
    this.#documents = documents;
    this.#open = open;
    this.#lastSeen = positionStore(open.storage.store, "kit-position", lastSeen);
    open.reconciler.add({
      kind: "kit",
      on: [...ON_MEMBERS, "restoring"],
      watch: (wake) => open.watch(wake),
      // `reportKits` lists this work for each kit.
      pending: () => [],
      due: () => this.#due() ?? [],
      dueAt: () => [(this.#lastSeen.load()?.rereadAt ?? Infinity) + DAY],
    });
    const stop = open.ledger.subscribe(() => open.notify(), { session: KITS_SESSION });
    open.onClose(async () => {
      stop();
      this.#closeLogs();
    });
  }

  /** True if the relay has all that this device can post. */
  get isIdle(): boolean {
    return this.#due()?.length === 0;
  }

  /** See `KitServices.mayMissCommit`. */
  mayMissCommit(): boolean {
    const { relay, ledger } = this.#open;
    const client = relay?.client.logs?.();
    if (client?.isConnected() !== true || kitsOf(ledger).length === 0) return false;
    const logs = this.#logs;
    if (logs?.client !== client || logs.succession.state !== "current") return true;
    const unoffered = this.#unvoted(this.#paths(logs)).filter(
      (link) => !this.#offered.has(proofKey(link)),
    );
    return unoffered.some((link) => this.#isUnknownCommit(link));
  }

  /** Returns true if the succession at the relay shows the kit's removal, or can never lead to it. */
  hasRevoked(id: string): boolean {
    const { ledger } = this.#open;
    const anchor = lineageOf(ledger).findLast(({ members }) => idsOf(members).includes(id));
    if (anchor === undefined) return true;
    if (this.#logs === undefined) return false;
    const tip = follow(anchor, this.#linksIn(this.#logs)).at(-1)?.result ?? anchor;
    const isRemoved = ({ former }: Constitution): boolean => idsOf(former).includes(id);
    return isRemoved(tip) || !linksFrom(ledger, tip.hash).some(({ result }) => isRemoved(result));
  }

  stateOf(kit: Kit): KitAtRelay {
    const { relay, ledger } = this.#open;
    if (relay === undefined || relay.accountChannel.moves.isReturning) return "unsent";
    const wasComplete = this.#lastSeen.load()?.complete.includes(this.#digest(kit, relay)) === true;
    const state = this.#stateOfLogs(kit, relay) ?? (wasComplete ? "stored" : "unsent");
    // Votes on counters and locks are uploaded late, and a recovery skips past them anyway.
    const matters = (event: SignedEvent): boolean =>
      event.session === ledger.account
        ? event.type === "AdoptConstitution"
        : !issuedKits.matches(event);
    return state !== "stored" || relay.accountChannel.storedSets.holds(matters) ? state : "unsent";
  }

  /** Returns `undefined` until the logs have been read. */
  #stateOfLogs(kit: Kit, relay: RelayConnection): KitAtRelay | undefined {
    const { ledger } = this.#open;
    const logs = this.#logs?.client === relay.client.logs?.() ? this.#logs : undefined;
    const cardLog = logs?.cards.get(kit.id);
    const sealedKeys = this.#sealedKeys.get(channelDigest(kit, relay));
    if (logs === undefined || cardLog === undefined || sealedKeys === undefined) return undefined;
    if (logs.succession.state === "reading" || cardLog.state === "reading") return undefined;
    const links = this.#linksIn(logs);
    const [first, anchor] = [
      ledger.account,
      toHex(kit.card.payload.roster.at(-1) ?? fromHex("")),
    ].map((hash) => links.find(({ result }) => result.hash === hash)?.result);
    if (first === undefined || anchor === undefined) return "unsent";
    const chain = [anchor, ...follow(anchor, links).map(({ result }) => result)];
    const { hash } = (beforeAdmission(ledger) ?? ledger.state).constitution;
    const tip = chain.at(-1) ?? anchor;
    if (tip.hash !== hash) {
      const later = linksFrom(ledger, tip.hash).map(({ result }) => result);
      return [...chain, ...later].some((one) => one.hash === hash) ? "unsent" : "diverged";
    }
    const { board, kept } = relay.accountChannel;
    const isComplete = cardLog.has(kit.card.bytes) && cardLog.has(sealedKeys);
    return isComplete && board.hasAnnounced(kept) ? "stored" : "unsent";
  }

  /** Identifies a kit together with all that its logs depend on. */
  #digest(kit: Kit, relay: RelayConnection): string {
    const { hash } = this.#open.ledger.state.constitution;
    return toHex(labelled("aura/kit/seen/v1", channelDigest(kit, relay), hash));
  }

  /** Returns `undefined` while the logs are being read. */
  #due(): readonly DueWork[] | undefined {
    const { relay, ledger, time } = this.#open;
    const client = relay?.client.logs?.();
    if (relay === undefined || client === undefined) return [];
    if (allKits(ledger.state.constitution).length === 0) return [];
    const kits = kitsOf(ledger);
    const logs = this.#logsOn(client, relay, kits);
    const unsealed = kits.find((kit) => !this.#sealedKeys.has(channelDigest(kit, relay)));
    const work = (subject: string, run: () => Promise<unknown>): DueWork => ({
      subject,
      waitingFor: [],
      run,
    });
    if (unsealed !== undefined)
      return [work(this.#digest(unsealed, relay), () => this.#sealKeys(unsealed, relay))];
    if ([logs.succession, ...logs.cards.values()].some(({ state }) => state === "reading"))
      return undefined;
    const due: DueWork[] = [];
    const { complete: before = [], rereadAt = time.epoch() } = this.#lastSeen.load() ?? {};
    const complete = kits
      .filter((kit) => this.#stateOfLogs(kit, relay) === "stored")
      .map((kit) => this.#digest(kit, relay));
    // Anyone with the channel key can delete the set's earlier messages, and no reader notices.
    const mustReread = kits.length > 0 && time.epoch() >= rereadAt + DAY && relay.isConnected();
    if (mustReread || complete.join() !== before.join())
      due.push(
        work(`record ${complete.join()} ${rereadAt}`, async () => {
          if (mustReread) this.#reread(relay);
          this.#lastSeen.save({ complete, rereadAt: mustReread ? time.epoch() : rereadAt });
        }),
      );
    const paths = this.#paths(logs);
    const unvoted = this.#unvoted(paths);
    // A kit that lacked the latest channel key has run its recovery where this member does not read.
    const commit = unvoted.find((link) => this.#isUnknownCommit(link));
    if (commit !== undefined)
      due.push(work(ledger.state.constitution.hash, async () => this.#offer(commit)));
    if (this.#open.standing().name !== "voter") return due;
    if (kits.length > 0) this.#fillRecoverySet(relay);
    relay.accountChannel.storedSets.discardSuperseded();
    const tips = new Set(paths.map(({ anchor, path }) => (path.at(-1)?.result ?? anchor).hash));
    for (const { log, message, secret } of this.#missing(logs, relay, tips, unvoted))
      due.push(work(`${log.losses} ${sha256Hex(message)}`, () => log.append(message, secret)));
    for (const { result, proof } of this.#uncopied(unvoted))
      due.push(work(`copy ${result.hash}`, async () => copyEvents(this.#open, proof)));
    return due;
  }

  #offer(commit: SuccessionLink): void {
    this.#open.ledger.receive(
      commit.proof.map(({ bytes }) => bytes),
      [],
    );
    this.#offered.add(proofKey(commit));
  }

  #paths(logs: Logs): readonly Path[] {
    return this.#anchors().map((anchor) => ({ anchor, path: follow(anchor, this.#linksIn(logs)) }));
  }

  #unvoted(paths: readonly Path[]): readonly SuccessionLink[] {
    return [...new Set(paths.flatMap(({ path }) => path))].filter((one) => !isVoted(one));
  }

  #reread(relay: RelayConnection): void {
    relay.accountChannel.storedSets.reread();
    this.#documents.recheck();
  }

  /** Skips the usual wait for other authors after a key rotation, since a kit reads the new set at once. */
  #fillRecoverySet(relay: RelayConnection): void {
    const { storedSets, mayBeSuperseded } = relay.accountChannel;
    const key = toHex(relay.place().channelKey);
    if (key === this.#filledUnder || !storedSets.isCurrent || mayBeSuperseded) return;
    this.#filledUnder = key;
    storedSets.flush();
  }

  /** Returns true for a kit's recovery from this member's constitution that the ledger lacks. */
  #isUnknownCommit({ admitted, proof }: SuccessionLink): boolean {
    const { ledger } = this.#open;
    const { constitution } = beforeAdmission(ledger) ?? ledger.state;
    return (
      admitted?.previous === constitution.hash &&
      proof.some(({ author, hash }) => isKitId(constitution, author) && ledger.lacks(hash))
    );
  }

  /**
   * Returns the constitution that has added each kit, since a revoked one must be able to read its
   * revocation. Also returns the first, since a new device's receipts need the proofs from there on.
   */
  #anchors(): readonly Constitution[] {
    const { ledger } = this.#open;
    const lineage = lineageOf(ledger);
    const anchors = allKits(ledger.state.constitution).flatMap(
      ({ id }) => lineage.findLast(({ members }) => idsOf(members).includes(id)) ?? [],
    );
    return [...anchors, ...lineage.filter(({ hash }) => hash === ledger.account)];
  }

  /** @param tips the hashes of the constitutions at which the succession ends */
  #missing(
    { succession, cards }: Logs,
    relay: RelayConnection,
    tips: ReadonlySet<string>,
    unvoted: readonly SuccessionLink[],
  ): readonly Missing[] {
    const { ledger, device } = this.#open;
    const kits = kitsOf(ledger);
    const named = new Set(kits.flatMap(({ card }) => card.payload.roster.map(toHex)));
    const links = [
      ...[...ledger.state.roster.earlier, ...lineageOf(ledger)]
        .filter(({ hash }) => named.delete(hash))
        .map((result) => ({ result, proof: [] })),
      ...[...tips].flatMap((tip) => linksFrom(ledger, tip)),
    ];
    const shared = links.map((link) => ({ log: succession, message: encodeLink(link) }));
    const own = [
      ...unvoted.map((link) => ({ log: succession, message: encodeLink(link) })),
      ...kits.flatMap((kit) => {
        const log = cards.get(kit.id);
        const keys = this.#sealedKeys.get(channelDigest(kit, relay));
        return log && keys ? [kit.card.bytes, keys].map((message) => ({ log, message })) : [];
      }),
    ];
    const secret = device.signing.secretKey;
    return [
      ...shared.filter(({ log, message }) => !log.has(message)),
      ...own.flatMap((one) => (one.log.hasCopy(one.message, secret) ? [] : { ...one, secret })),
    ];
  }

  /** Returns the adopted links whose proof no voter has copied. Unlike votes, it can be retracted with its authors. */
  #uncopied(unvoted: readonly SuccessionLink[]): readonly SuccessionLink[] {
    const { ledger } = this.#open;
    const copied = new Set(copiedBy(ledger, voterIds(this.#open)).map(({ hash }) => hash));
    return unvoted.filter(
      ({ result, proof }) =>
        ledger.state.past(result.hash) !== undefined && proof.some(({ hash }) => !copied.has(hash)),
    );
  }

  async #sealKeys(kit: Kit, relay: RelayConnection): Promise<void> {
    const name = channelDigest(kit, relay);
    const keys = { channelKey: relay.place().channelKey, boardKey: relay.accountChannel.board.key };
    this.#sealedKeys.set(name, await sealChannelKeys(this.#open.ledger, kit, keys));
    this.#open.notify();
  }

  #linksIn({ succession }: Logs): readonly SuccessionLink[] {
    return succession.messages.flatMap(
      (message) =>
        getOrMake(this.#links, message, () => readLink(message, this.#open.ledger)) ?? [],
    );
  }

  /** Starts reading the logs on this connection, which changes when the account moves. */
  #logsOn(client: LogClient, relay: RelayConnection, kits: readonly Kit[]): Logs {
    const read = (key: Uint8Array, name: string): PermanentLog =>
      new PermanentLog(client, key, name, () => this.#open.notify());
    if (this.#logs?.client !== client) {
      this.#closeLogs();
      const succession = read(relay.accountChannel.board.key, SUCCESSION_LOG);
      this.#logs = { client, succession, cards: new Map() };
    }
    for (const { id, card } of kits)
      getOrMake(this.#logs.cards, id, () => read(card.payload.address, CARD_LOG));
    return this.#logs;
  }

  #closeLogs(): void {
    const { succession, cards } = this.#logs ?? {};
    for (const log of [succession, ...(cards?.values() ?? [])]) log?.close();
  }
}

function channelDigest({ id }: Kit, relay: RelayConnection): string {
  const { url, channelKey } = relay.place();
  return toHex(labelled("aura/kit/channel/v1", id, url, channelKey));
}

/** Identifies a link's proof across readings of the succession, which each decode it anew. */
function proofKey({ proof }: SuccessionLink): string {
  return proof.map(({ hash }) => hash).join();
}
