/** Reads the `EscrowPiece` records, as originals or copies, and groups them by their split. */
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { Ledger, SignedEvent } from "../../../../runtime/index.ts";
import {
  copies,
  currentAndFormerDevices,
  keptNotes,
} from "../../../../runtime/ledger/kept-notes.ts";
import type { KeptNote } from "../../../../runtime/ledger/kept-notes.ts";
import { secretNotes } from "../secret-records.ts";
import type { SecretRecords, Split } from "../secret-records.ts";
import { guardiansOf, idsOf } from "../sharing.ts";
import { idOfSplit } from "./pieces.ts";
import type { KeyContext } from "../key-change/context.ts";
import { escrowSharing } from "./escrow-sharing.ts";

export type PieceRecord = KeptNote<SecretRecords["EscrowPiece"]>;

/** Data keys that were split together. Pieces of different batches do not combine. */
export interface Batch extends Split {
  readonly id: string;
  readonly records: readonly PieceRecord[];
  /** The present guardians that have checked and copied their piece. */
  readonly keepers: readonly string[];
  /** The keepers, and the present guardians whose piece a voter has written or copied. */
  readonly recipients: readonly string[];
}

const splitIds = new WeakMap<SignedEvent, string>();
/** Every pass of the reconciler reads the batches, and few events change them. */
const latest = new WeakMap<Ledger, { state: string; batches: readonly Batch[] }>();

export function batchesIn(ledger: Ledger): readonly Batch[] {
  const counts = [secretNotes.EscrowPiece, copies].map((type) => type.read(ledger).length);
  const state = [ledger.state.constitution.hash, ...counts].join();
  const known = latest.get(ledger);
  if (known?.state === state) return known.batches;
  const batches = readBatches(ledger);
  latest.set(ledger, { state, batches });
  return batches;
}

function readBatches(ledger: Ledger): readonly Batch[] {
  const groups = new Map<string, { split: Split; records: PieceRecord[] }>();
  for (const record of keptNotes(ledger, secretNotes.EscrowPiece)) {
    const { split } = record.note.payload;
    const id = getOrMake(splitIds, record.note, () => idOfSplit(split));
    getOrMake(groups, id, () => ({ split, records: [] })).records.push(record);
  }
  const voters = idsOf(ledger.state.constitution.voters);
  const isKept = ({ note, keepers }: PieceRecord): boolean => keepers.includes(note.payload.to);
  const isPublished = (record: PieceRecord): boolean =>
    isKept(record) ||
    [record.isAdmitted ? record.note.author : [], record.keepers]
      .flat()
      .some((id) => voters.includes(id));
  return [...groups].map(([id, { split, records }]) => {
    const guardiansWith = (test: (record: PieceRecord) => boolean): readonly string[] =>
      guardiansOf(ledger).filter(
        (guardian) =>
          split.members.includes(guardian) &&
          records.some((record) => record.note.payload.to === guardian && test(record)),
      );
    const [keepers, recipients] = [guardiansWith(isKept), guardiansWith(isPublished)];
    return { ...split, id, records, keepers, recipients };
  });
}

/**
 * Returns the batches that this ledger has admitted, or that a device or the escrow's threshold of
 * guardians has copied. Fewer could have copied records that the thief of a removed device has signed.
 */
export function trustedBatches(context: KeyContext): readonly Batch[] {
  const all = batchesIn(context.ledger);
  if (all.length === 0) return all;
  const devices = idsOf(currentAndFormerDevices(context.ledger));
  const threshold = escrowSharing(context)?.threshold ?? Infinity;
  return all.filter(
    ({ records, keepers: guardians }) =>
      guardians.length >= threshold ||
      records.some(
        ({ isAdmitted, keepers }) => isAdmitted || keepers.some((id) => devices.includes(id)),
      ),
  );
}

/** The subject under which a piece is sealed to its guardian. It binds the height, which limits a release. */
export function pieceSubject(batch: string, height: number): string {
  return `piece of ${batch} at ${height}`;
}

export function hasPieces(ledger: Ledger): boolean {
  return batchesIn(ledger).length > 0;
}
