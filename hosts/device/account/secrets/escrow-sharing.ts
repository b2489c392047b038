/**
 * Decides which guardians get pieces of the data keys, and how many of them can open those.
 *
 * A guardians' package proves only that somebody had the key, who may be a removed device. So the
 * escrow follows the packages that a device has vouched for in a note.
 */
import { packageCertificate } from "../../../../protocols/resharing/certificate.ts";
import type { PackageCertificate } from "../../../../protocols/resharing/certificate.ts";
import { membersOf } from "../../../../runtime/event/session.ts";
import { hasRunBefore } from "../../../../runtime/ledger/format-support.ts";
import { currentAndFormerDevices } from "../../../../runtime/ledger/kept-notes.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import type { Note } from "../../../../runtime/ledger/notes.ts";
import { integer, record } from "../../../../runtime/schema.ts";
import { voterIds } from "../calls.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { Sharing } from "../options.ts";
import type { Basis } from "../secret-records.ts";
import { authorsOf } from "../session-log.ts";
import { guardiansOf, idsOf, isReachable, isSameSharing } from "../sharing.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import { postponedFor } from "../key-change/postponed.ts";

/** The first release that splits data keys. */
export const SPLITS_DATA_KEYS = 6;

export interface Voucher {
  readonly certificate: PackageCertificate;
  /** Orders the account's vouchers. The guardians' own serials would let one of them bring an earlier package back. */
  readonly serial: number;
}

const MAX_SERIAL = 2 ** 52;

const vouchers = noteType(
  "keys",
  "VouchForPackage",
  record<Voucher>({
    certificate: packageCertificate,
    serial: integer({ min: 1, max: MAX_SERIAL }),
  }),
);

/** Returns the guardians and the threshold of the escrow, or `undefined` if nothing is entrusted. */
export function escrowSharing(context: KeyContext): Sharing | undefined {
  return strongest(context, vouchedSharings(context));
}

/**
 * Returns the guardians to whom a device has last dealt the key. Further dealings go by them, since
 * a device that dealt to a forged package's guardians would vouch for those.
 */
export function chosenGuardians(context: KeyContext, keyset: string): Sharing | undefined {
  const { packages } = context;
  const vouched = latestVouchers(context).get(keyset)?.certificate;
  // The ledger has yet to get the records of that package.
  if (vouched !== undefined && !packages.isKnown(vouched)) return packages.ofGuardians(keyset);
  const certificate = newCertificate(context, keyset) ?? vouched;
  return certificate && sharingIn(certificate);
}

/**
 * Returns the sharings of the unfinished dealings to guardians that would become the escrow's.
 * @param dealer limits the result to the dealings in which this device has handed over its share
 */
export function comingSharings(context: KeyContext, dealer?: string): readonly Sharing[] {
  const { ledger, packages } = context;
  // The clock is left out, so that all devices agree on when a dealing has ended.
  return packages.resharings.open(-Infinity).flatMap((dealing) => {
    const members = membersOf(dealing.participants, "member");
    if (!voterIds(context).includes(dealing.leader)) return [];
    if (!members.every((id) => guardiansOf(ledger).includes(id))) return [];
    const dealers = authorsOf(ledger, dealing, "dealer", "DistributeSubShare");
    const source = packages.find(dealing.params.packageHash);
    if (source === undefined || (dealer !== undefined && !dealers.includes(dealer))) return [];
    const { keyset, groupKey } = source;
    const threshold = dealing.params.nextThreshold;
    const sharing = withPostponed(context, groupKey, { members, threshold });
    const after = strongest(context, new Map([...vouchedSharings(context), [keyset, sharing]]));
    return isSameSharing(after, sharing) ? sharing : [];
  });
}

/** Returns what this device knows of the account, as far as it decides who gets a data key. */
export function basisOf(context: KeyContext): Basis {
  const serials = [...latestVouchers(context).values()].map(({ serial }) => serial);
  return { height: context.ledger.state.constitution.height, serial: Math.max(0, ...serials) };
}

export function hasReached(context: KeyContext, { height, serial }: Basis): boolean {
  return context.ledger.state.constitution.height >= height && highestSerial(context) >= serial;
}

/**
 * Returns the voucher that this device should write next. Each device writes its own, since the
 * removal of one can retract its notes.
 * @param recovered the hash of the package through which a recovery has come, which needs no evidence
 */
export function dueVoucher(context: KeyContext, recovered?: Uint8Array): Voucher | undefined {
  const { ledger, device } = context;
  const latest = latestVouchers(context);
  const own = vouchers.read(ledger).filter(({ author }) => author === device.id);
  for (const { keyset } of ledger.state.constitution.keys) {
    const certificate = newCertificate(context, keyset, recovered);
    if (certificate !== undefined)
      return { certificate, serial: Math.min(highestSerial(context) + 1, MAX_SERIAL) };
    const voucher = latest.get(keyset);
    const isSame = ({ payload }: Note<Voucher>): boolean =>
      payload.certificate.session === voucher?.certificate.session;
    if (voucher !== undefined && !own.some(isSame)) return voucher;
  }
  return undefined;
}

export function vouch(context: KeyContext, voucher: Voucher): void {
  context.packages.recordOfGuardians(voucher.certificate);
  vouchers.write(context, voucher);
}

/** Returns true if a device that has just been upgraded may know only an outdated package. */
export function mustReadRelayFirst(context: KeyContext): boolean {
  const { ledger, device, home } = context;
  return (
    !home.hasReadRelay() &&
    hasRunBefore(ledger, device.id, SPLITS_DATA_KEYS) &&
    vouchers.read(ledger).length === 0
  );
}

/** A package that version 0.5 has stored may have no other evidence left than a device's record. */
function newCertificate(
  context: KeyContext,
  keyset: string,
  recovered: Uint8Array = new Uint8Array(),
): PackageCertificate | undefined {
  const { packages } = context;
  const shared = packages.ofGuardians(keyset);
  if (shared === undefined) return undefined;
  const { certificate } = shared;
  const notes = validNotes(context).filter(({ payload }) => payload.certificate.keyset === keyset);
  if (notes.length === 0)
    return packages.isVouchedByDevice(shared) || equalBytes(shared.hash, recovered)
      ? certificate
      : undefined;
  if (notes.some(({ payload }) => payload.certificate.session === certificate.session))
    return undefined;
  const dealtAt = packages.dealtByDeviceAt(certificate) ?? -Infinity;
  // A device that is behind takes an earlier package for the latest.
  const isLater = ({ payload, epoch }: Note<Voucher>): boolean =>
    packages.isKnown(payload.certificate) || dealtAt > epoch;
  return dealtAt > -Infinity && notes.every(isLater) ? certificate : undefined;
}

/** A sharing with too few guardians left gives way to one of the same threshold, but to none of a lower. */
function strongest(
  { ledger }: KeyContext,
  byKeyset: ReadonlyMap<string, Sharing>,
): Sharing | undefined {
  const { guardians, keys } = ledger.state.constitution;
  const ofKeys = ["dkd", ...keys.map(({ keyset }) => keyset)].map((name) => byKeyset.get(name));
  const present = guardiansOf(ledger);
  return [guardians, ...ofKeys]
    .flatMap((one) =>
      one
        ? { members: present.filter((id) => one.members.includes(id)), threshold: one.threshold }
        : [],
    )
    .toSorted(
      (a, b) => b.threshold - a.threshold || Number(isReachable(b)) - Number(isReachable(a)),
    )
    .at(0);
}

function vouchedSharings(context: KeyContext): ReadonlyMap<string, Sharing> {
  return new Map(
    [...latestVouchers(context)].map(([keyset, { certificate }]) => {
      const [groupKey = new Uint8Array()] = certificate.commitments;
      return [keyset, withPostponed(context, groupKey, sharingIn(certificate))];
    }),
  );
}

/** A guardian that was offline when the key was dealt needs no visit to get its pieces. */
function withPostponed(
  context: KeyContext,
  groupKey: Uint8Array,
  { members, threshold }: Sharing,
): Sharing {
  return {
    members: [...new Set([...members, ...postponedFor(context, groupKey)])].toSorted(),
    threshold,
  };
}

function sharingIn({ members, commitments }: PackageCertificate): Sharing {
  return { members, threshold: commitments.length };
}

/** By keyset. A package keeps its lowest serial, so that a replay cannot bring it back. */
function latestVouchers(context: KeyContext): ReadonlyMap<string, Voucher> {
  const order = ({ certificate }: Voucher): string => certificate.session;
  const isCurrent = ({ certificate: { keyset, session } }: Voucher): number =>
    Number(context.packages.ofGuardians(keyset)?.certificate.session === session);
  const ascending = validNotes(context)
    .map(({ payload }) => payload)
    .toSorted(
      (a, b) =>
        a.serial - b.serial ||
        (order(a) === order(b) ? 0 : isCurrent(a) - isCurrent(b) || (order(a) < order(b) ? -1 : 1)),
    );
  const firsts = new Map<string, Voucher>();
  for (const voucher of ascending) getOrMake(firsts, order(voucher), () => voucher);
  return new Map([...firsts.values()].map((voucher) => [voucher.certificate.keyset, voucher]));
}

function validNotes(context: KeyContext): readonly Note<Voucher>[] {
  return deviceNotes(context).filter(({ hash, payload }) =>
    context.packages.isCertified(hash, payload.certificate),
  );
}

function highestSerial(context: KeyContext): number {
  return Math.max(0, ...deviceNotes(context).map(({ payload }) => payload.serial));
}

/** A recovery's new device reads its own notes before it has a vote. */
function deviceNotes({ ledger, device }: KeyContext): readonly Note<Voucher>[] {
  const devices = new Set([...idsOf(currentAndFormerDevices(ledger)), device.id]);
  return vouchers.read(ledger).filter(({ author }) => devices.has(author));
}
