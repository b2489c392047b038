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
import { guardiansOf, idsOf, isSameSharing } from "../sharing.ts";

/** The first release that splits data keys. */
export const SPLITS_DATA_KEYS = 6;

interface Voucher {
  readonly certificate: PackageCertificate;
  /** Orders the account's vouchers. The guardians' own serials would let one of them bring an earlier package back. */
  readonly serial: number;
}

const vouchers = noteType(
  "keys",
  "VouchForPackage",
  record<Voucher>({ certificate: packageCertificate, serial: integer({ min: 1, max: 2 ** 52 }) }),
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
  const { certificate } = latestVouchers(context).get(keyset) ?? {};
  const isLatest =
    certificate !== undefined &&
    context.packages.isKnown(certificate) &&
    newCertificate(context, keyset) === undefined;
  return isLatest ? sharingIn(certificate) : context.packages.ofGuardians(keyset);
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
    const keyset = packages.find(dealing.params.packageHash)?.keyset;
    if (keyset === undefined || (dealer !== undefined && !dealers.includes(dealer))) return [];
    const sharing = { members: members.toSorted(), threshold: dealing.params.nextThreshold };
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
 * Returns the voucher that this device should write next: for a new package, or for one that no
 * device among `keepers` vouches for, since the relay keeps no notes of a removed device.
 */
export function dueVoucher(
  context: KeyContext,
  keepers: readonly string[] = voterIds(context),
): Voucher | undefined {
  const latest = latestVouchers(context);
  for (const { keyset } of context.ledger.state.constitution.keys) {
    const certificate = newCertificate(context, keyset);
    if (certificate !== undefined) return { certificate, serial: highestSerial(context) + 1 };
    const voucher = latest.get(keyset);
    const isKept = ({ author, payload }: Note<Voucher>): boolean =>
      keepers.includes(author) && payload.certificate.session === voucher?.certificate.session;
    if (voucher !== undefined && !vouchers.read(context.ledger).some(isKept)) return voucher;
  }
  return undefined;
}

export function vouch(context: KeyContext, voucher: Voucher): void {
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

/** A key's first package needs no evidence, because one that version 0.5 has stored may have none left. */
function newCertificate(context: KeyContext, keyset: string): PackageCertificate | undefined {
  const { packages } = context;
  const shared = packages.ofGuardians(keyset);
  if (shared === undefined) return undefined;
  const { certificate } = shared;
  const notes = validNotes(context).filter(({ payload }) => payload.certificate.keyset === keyset);
  if (notes.length === 0) return certificate;
  if (notes.some(({ payload }) => payload.certificate.session === certificate.session))
    return undefined;
  const dealtAt = packages.dealtByDeviceAt(certificate) ?? -Infinity;
  // A device that is behind takes an earlier package for the latest.
  const isLater = ({ payload, epoch }: Note<Voucher>): boolean =>
    packages.isKnown(payload.certificate) || dealtAt > epoch;
  return dealtAt > -Infinity && notes.every(isLater) ? certificate : undefined;
}

function strongest(
  { ledger }: KeyContext,
  byKeyset: ReadonlyMap<string, Sharing>,
): Sharing | undefined {
  const { guardians, keys } = ledger.state.constitution;
  const [ofKey] = ["dkd", ...keys.map(({ keyset }) => keyset)]
    .flatMap((keyset) => byKeyset.get(keyset) ?? [])
    .toSorted((a, b) => b.threshold - a.threshold);
  const chosen = guardians ?? ofKey;
  if (chosen === undefined) return undefined;
  const members = guardiansOf(ledger).filter((id) => chosen.members.includes(id));
  return { members, threshold: chosen.threshold };
}

function vouchedSharings(context: KeyContext): ReadonlyMap<string, Sharing> {
  return new Map(
    [...latestVouchers(context)].map(([keyset, { certificate }]) => [
      keyset,
      sharingIn(certificate),
    ]),
  );
}

function sharingIn({ members, commitments }: PackageCertificate): Sharing {
  return { members, threshold: commitments.length };
}

/** By keyset. A package keeps its lowest serial, so that a replay cannot bring it back. */
function latestVouchers(context: KeyContext): ReadonlyMap<string, Voucher> {
  const order = ({ certificate }: Voucher): string => certificate.session;
  const ascending = validNotes(context)
    .map(({ payload }) => payload)
    .toSorted((a, b) => a.serial - b.serial || order(a).localeCompare(order(b), "en"));
  const firsts = ascending.filter(
    (voucher, at) => ascending.findIndex((other) => order(other) === order(voucher)) === at,
  );
  return new Map(firsts.map((voucher) => [voucher.certificate.keyset, voucher]));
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
  const devices = [...idsOf(currentAndFormerDevices(ledger)), device.id];
  return vouchers.read(ledger).filter(({ author }) => devices.includes(author));
}
