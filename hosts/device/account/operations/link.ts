/**
 * Implements `Home.offerLink`, `link` and `links`. A *link* is a secret shared with another
 * account. The two accounts exchange signed offers, each computes the secret with its threshold key
 * `link`, and stores it encrypted on its ledger for all its devices.
 */
import { isBytes } from "../../../../dsl/support/built-ins.ts";
import type { Duration } from "../../../../dsl/model/duration.ts";
import { ProtocolError, accepted } from "../../../../dsl/index.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";
import {
  aboutKey,
  encodeOffer,
  linkProtocol,
  linkStatement,
  readOffer,
} from "../../../../protocols/index.ts";
import { drawEphemeral, sideOf } from "../../../../protocols/link/offer.ts";
import type { Link, LinkDevice } from "../../../../protocols/index.ts";
import type { LinkSide } from "../../../../protocols/link/offer.ts";
import { offerFault } from "../../../../protocols/link/checks.ts";
import { unguarded } from "../../../../runtime/event/erasable.ts";
import { equalBytes, toHex } from "../../../../runtime/crypto/hash.ts";
import { encode, readCbor } from "../../../../runtime/value/cbor.ts";
import { EVENT_LIMITS } from "../../../../runtime/event/envelope.ts";
import type { Note } from "../../../../runtime/ledger/notes.ts";
import { bytes, fits, optional, record, text } from "../../../../runtime/schema.ts";
import { Call, requireCallable, expiryOf, unixClock, voterIds } from "../calls.ts";
import type { ApprovalOptions, CallOptions } from "../calls.ts";
import { readOnly, respondTo } from "../context.ts";
import { requireCurrent } from "../outdated.ts";
import type { KeyContext } from "../key-change/context.ts";
import { askPolicy } from "../policy.ts";
import { WITH_DATA_KEYS } from "../refusal.ts";
import { secretNotes, writeRecord } from "../secret-records.ts";
import type { SecretRecords } from "../secret-records.ts";
import { helpersFor } from "../helpers.ts";
import { ownShare } from "../share-holders.ts";
import type { Encryption } from "./encrypt.ts";
import type { Signing } from "./sign.ts";
import { unstored } from "../../../../protocols/shared-key.ts";

/** Options of `Home.offerLink`. @tier everyday */
export interface LinkOfferOptions extends ApprovalOptions {
  /** When the offer expires: a duration from now such as `"1h"`, or a date. Defaults to `"1d"`. */
  readonly until?: Duration | Date;
}

/** The result of `Home.offerLink`. Send it to the other account; it holds no secret. @tier advanced */
export interface OfferedLink {
  /** The encoded, signed offer to link the two accounts. */
  readonly offer: Uint8Array;
  /** The account's signing key. The other side must check that it is yours, for example by scanning it in person. */
  readonly publicKey: Uint8Array;
}

/**
 * The offers from which two accounts compute a link, their shared secret: the other account's offer
 * and key, with this account's offer.
 * @tier everyday
 */
export interface LinkOffers extends OfferedLink {
  /** The `offer` that `offerLink` returned on this device. */
  readonly own: Uint8Array;
}

/**
 * The largest plausible jump between the serial numbers of the ledger records that store links
 * (secrets shared with other accounts). The serial numbers order those records.
 */
const MAX_SERIAL_GAP = 2 ** 20;

const storedLink = record<Link>({
  peer: text(),
  publicKey: optional(bytes(32)),
  secret: bytes(32),
  shown: bytes(16),
  expected: bytes(16),
});

const now = (): number => unixClock().epoch();

export class Links {
  readonly #context: KeyContext;
  readonly #signing: Signing;
  readonly #encryption: Encryption;

  constructor(context: KeyContext, signing: Signing, encryption: Encryption) {
    this.#context = context;
    this.#signing = signing;
    this.#encryption = encryption;
  }

  /**
   * Joins the sessions in which another of this account's devices sets up a link, a secret shared
   * with another account.
   */
  respond(): void {
    const context = this.#context;
    const { agent, keys, policy, device, signal } = context;
    const approve: LinkDevice["approve"] = (...asked) => askPolicy(policy, "link", ...asked);
    respondTo(context, linkProtocol, async (invitation) => {
      const {
        params,
        participants: { coordinator },
      } = invitation.session;
      // Link sessions without the param `managed` were started by the application, which must also
      // answer them.
      if (!("managed" in params)) return;
      if (coordinator === device.id)
        return agent.decline(invitation, "the call that started this session has ended");
      if (!voterIds(context).includes(coordinator))
        return agent.decline(invitation, "only the account's devices can link it");
      const key = await keys.shareOf(params);
      if (signal.aborted) return;
      if (key === undefined) agent.decline(invitation, "this device has no share of the key");
      else agent.join(invitation, { inputs: { key: unstored(key), now, approve } });
    });
  }

  async offer({ until: given = "1d", ...options }: LinkOfferOptions = {}): Promise<OfferedLink> {
    const until = expiryOf(given);
    const { device } = this.#context;
    const call = new Call(this.#context, "offering a link", options);
    await this.#requireReaders(options);
    const key = await ownShare(this.#context, call, "link");
    const ephemeral = drawEphemeral(device.random);
    const offer = { ...sideOf(key.publicPackage, ephemeral), until };
    const statement = { ...linkStatement(offer), until: new Date(until * 1000) };
    const { signature, publicKey } = await this.#signing.sign(statement, options);
    await unguarded(device.erasable).save(secretName(offer), ephemeral);
    return { offer: encodeOffer({ ...offer, signature }), publicKey };
  }

  async link(offers: LinkOffers, options: ApprovalOptions = {}): Promise<Link> {
    const { device, ledger, keys } = this.#context;
    const call = new Call(this.#context, "linking", options);
    if (![offers.own, offers.offer, offers.publicKey].every(isBytes))
      throw call.error(
        "InvalidInput",
        "takes own, offer and publicKey as bytes",
        "Pass { own: mine.offer, ...theirs }",
      );
    await this.#requireReaders(options);
    const own = readOffer(offers.own);
    const offer = readOffer(offers.offer);
    const refuse = (fault: string): never => {
      throw call.error(
        "InvalidInput",
        `failed: ${fault}`,
        "Exchange new offers, and call link on the device that called offerLink",
      );
    };
    const fault = offerFault(offer, offers.publicKey, ledger);
    if (fault !== undefined) refuse(fault);
    if (now() >= offer.until) refuse("the other account's offer has expired");
    const ephemeral =
      (await device.erasable.load(secretName(own))) ??
      refuse("this account's offer was already used, or made on another device");
    if (!equalBytes(own.linkKey, keys.require("link").groupKey))
      refuse("the link key was replaced after the offer");
    const link = await call.retryIfStale(() =>
      this.#coordinate(call, { ephemeral, offer, groupKey: offers.publicKey }, options),
    );
    const bound = { ...link, publicKey: Uint8Array.from(offers.publicKey) };
    const ciphertext = await this.#encryption.encrypt(encode(bound), { signal: call.signal });
    writeRecord(this.#context, "StoredLink", { serial: this.#nextSerial(), ciphertext });
    await unguarded(device.erasable).erase(secretName(own));
    return bound;
  }

  /** An outdated device cannot read a new link, and would go on using the one that it replaces. */
  #requireReaders({ signal }: CallOptions): Promise<void> {
    const devices = voterIds(this.#context);
    return requireCurrent(this.#context, "linking", [{ devices, count: devices.length }], signal);
  }

  /** Returns the latest link (shared secret) with each other account's signing key. */
  async all(options: CallOptions = {}): Promise<readonly Link[]> {
    requireCallable(readOnly(this.#context), "reading links", options, WITH_DATA_KEYS);
    const links: Link[] = [];
    for (const { payload, author } of this.#stored()) {
      const isByVoter = voterIds(this.#context).includes(author);
      const plaintext = await this.#encryption
        .decrypt(payload.ciphertext, options)
        .catch((error: unknown) => {
          // Skip a malformed record, or one whose data key a removed device never shared, so that
          // it does not hide the other links.
          if (!(error instanceof ProtocolError)) throw error;
          const isKeyLost =
            error.code === "InvalidState" && !isByVoter && error.missing.length === 0;
          if (error.code !== "InvalidInput" && !isKeyLost) throw error;
          return new Uint8Array();
        });
      const reading = readCbor(plaintext, EVENT_LIMITS);
      if (reading.ok && fits(storedLink, reading.value)) links.push(reading.value);
    }
    return latestOf(links);
  }

  /**
   * Returns the serial number for a new link record. Earlier records may be missing after a
   * recovery, so gaps are allowed, but a huge gap must come from a Byzantine device and is ignored.
   */
  #nextSerial(): number {
    const serials = this.#stored().map(({ payload }) => payload.serial);
    return serials.reduce(
      (next, serial) => (serial < next + MAX_SERIAL_GAP ? Math.max(next, serial + 1) : next),
      serials.length,
    );
  }

  /**
   * Returns the records of the stored links (secrets shared with other accounts), oldest first.
   * They include the copies that survived a recovery, if a device or enough guardians vouch for
   * them. Links that two devices made at once have one serial, and are ordered alike everywhere.
   */
  #stored(): readonly Note<SecretRecords["StoredLink"]>[] {
    return this.#context.recoverySet
      .trusted(secretNotes.StoredLink)
      .toSorted(
        ({ payload: a }, { payload: b }) =>
          a.serial - b.serial || (toHex(a.ciphertext) < toHex(b.ciphertext) ? -1 : 1),
      );
  }

  /** Runs the session in which a threshold of this account's devices compute the link's secret. */
  async #coordinate(
    call: Call,
    request: Omit<NonNullable<LinkDevice["request"]>, "save">,
    { pace }: ApprovalOptions,
  ): Promise<Link> {
    const { agent, device } = this.#context;
    const key = await ownShare(this.#context, call, "link");
    const helpers = await helpersFor(this.#context, call, key, pace);
    const params = { ...aboutKey(key.publicPackage), managed: true };
    let save: (link: Link) => void = () => undefined;
    const made = new Promise<Link>((resolve) => (save = resolve));
    await agent.start(linkProtocol, {
      participants: { coordinator: device.id, participant: helpers },
      params,
      inputs: { key: unstored(key), now, approve: () => accepted, request: { ...request, save } },
      signal: call.signal,
      ...present({ pace }),
    }).result;
    return made;
  }
}

/**
 * Keeps the last link with each signing key. An offer can name any account, so `peer` identifies
 * only the links that have no key. Versions up to 0.4 stored those, and 0.5 stores a keyless copy of
 * each link, which is skipped.
 *
 * A program may take the first link with a `peer`. So the keys that claim one
 * account stay in the order of their first claim, and a link without a key, which may be with any of
 * them, precedes the links that are older.
 */
function latestOf(links: readonly Link[]): readonly Link[] {
  const bound = new Set(links.flatMap(({ publicKey, secret }) => (publicKey ? toHex(secret) : [])));
  const keyed = new Map<string, Link>();
  const keyless = new Map<string, Link>();
  for (const link of links)
    if (link.publicKey !== undefined) {
      const key = toHex(link.publicKey);
      if (keyed.get(key)?.peer !== link.peer) keyed.delete(key);
      keyed.set(key, link);
    } else if (!bound.has(toHex(link.secret))) keyless.set(link.peer, link);
  return [...new Set(links.map(({ peer }) => peer))].flatMap((peer) => {
    const claims = [...keyed.values()].filter((link) => link.peer === peer);
    const unbound = keyless.get(peer);
    if (unbound === undefined) return claims;
    const older = claims.findIndex((link) => links.indexOf(link) < links.indexOf(unbound));
    return claims.toSpliced(older === -1 ? claims.length : older, 0, unbound);
  });
}

/**
 * Returns the name under which this device stores an offer's ephemeral secret until the offer is
 * used.
 */
function secretName({ ephemeral }: LinkSide): string {
  return `link-offer-${toHex(ephemeral)}`;
}
