/**
 * Reads a ledger folder without changing it. It reads every storage format, including format 0 of
 * the earliest releases, which has its own loader.
 */

import { ProtocolError } from "../dsl/errors/errors.ts";
import { fileError } from "../dsl/errors/file-error.ts";
import type { AccountRoster } from "./account/authority.ts";
import { constitutionOf } from "./account/constitution.ts";
import { withFormat0Events } from "./ledger/store/format0/inspection.ts";
import { format0LedgerIn, replayFormat0 } from "./ledger/store/format0/ledger.ts";
import { toHex } from "./crypto/hash.ts";
import type { MemoryLedger } from "./ledger/memory.ts";
import { ArchiveFiles } from "./ledger/store/archive-files.ts";
import { RecordCodec, type LedgerKeys } from "./ledger/store/codec.ts";
import { readFolder, type FolderContents } from "./ledger/store/contents.ts";
import type { Files } from "./platform/files.ts";
import type {
  Equivocation,
  LedgerInspection,
  SessionInspection,
} from "./ledger/store/inspection.ts";
import type { Origin } from "./ledger/store/schema.ts";
import { loadLedger } from "./ledger/store/stored-ledger.ts";

/** The keys and roster for reading a device's ledger, taken from the key store beside it. */
export interface LedgerAccess {
  readonly keys?: LedgerKeys | undefined;
  /**
   * The roster with which the device will open the ledger. Earlier releases did not record an
   * adopted roster in the ledger itself.
   */
  readonly roster?: AccountRoster | undefined;
  /** The secrets that decrypt its sessions. */
  readonly wrappingSecrets?: readonly Uint8Array[] | undefined;
}

/**
 * Summarises the ledger in a folder: its sessions, evidence of misbehaviour, refused events and
 * damaged files.
 */
export function inspectWith(folder: string, files: Files, access: LedgerAccess): LedgerInspection {
  const format0 = withStorageError(folder, () => format0LedgerIn(folder, files));
  if (format0 !== undefined)
    return withFormat0Events(inspectionOf(replayFormat0(format0)), format0);
  return inspectionOf(loadFolder(folder, files, access));
}

function inspectionOf({
  ledger,
  contents,
  device,
  found,
}: ReturnType<typeof loadFolder>): LedgerInspection {
  const { problems, incarnation } = contents;
  const closed = new Set(contents.events.flatMap((file) => file.closed.map((one) => one.session)));
  return {
    account: ledger.account,
    device,
    devices: ledger.state.constitution.devices.map(({ id }) => id),
    incarnation,
    epoch: ledger.epoch,
    stateHash: toHex(ledger.state.hash()),
    events: found.events - ledger.history.expired.size,
    recovered: found.recovered.length,
    lost: found.lost,
    sessions: ledger
      .sessions()
      .toSorted()
      .map((session) => inspectSession(ledger, session)),
    unclosed: ledger.unclosed().filter(({ session }) => !closed.has(session)),
    quarantine: ledger.quarantined(),
    problems,
  };
}

/** Loads an in-memory copy of the ledger in a folder. */
export function readWith(folder: string, files: Files, access: LedgerAccess) {
  const format0 = withStorageError(folder, () => format0LedgerIn(folder, files));
  return format0 === undefined ? loadFolder(folder, files, access) : replayFormat0(format0);
}

/**
 * Reads a folder of format 1 or later, and admits its events to a new in-memory ledger. The
 * caller's roster, if it is for the same account, overrides the one in the folder. `found` reports
 * the events that were read, recovered and lost.
 */
function loadFolder(folder: string, files: Files, access: LedgerAccess) {
  const { keys, roster: saved, wrappingSecrets = [] } = access;
  return withStorageError(folder, () => {
    const codec = new RecordCodec(keys);
    const read = readFolder(files, folder, codec);
    const { roster: recorded, device } = readIdentity(folder, read);
    const roster = saved?.account === recorded.account ? saved : recorded;
    const archive = new ArchiveFiles(files, folder, codec);
    // Read the checkpoint only to notice missing segments. An inspection verifies every event
    // itself.
    archive.checkpoint();
    const loaded = loadLedger({ folder, contents: read, archive, roster });
    const ledger: MemoryLedger = loaded.ledger;
    ledger.sessionKeys.add(wrappingSecrets);
    const contents: FolderContents = { ...read, problems: [...read.problems, ...archive.problems] };
    return { ledger, contents, device, found: loaded.found };
  });
}

function inspectSession(ledger: MemoryLedger, session: string): SessionInspection {
  const events = ledger.events({ session });
  const equivocations = new Map<string, Equivocation>();
  for (const event of events) {
    const { author, step, iteration } = event;
    const hashes = ledger.equivocation(event);
    if (hashes.length === 0) continue;
    equivocations.set(`${author} ${step} ${iteration}`, { author, step, iteration, hashes });
  }
  const status = ledger.state.session(session)?.status;
  return {
    session,
    isAccount: session === ledger.account,
    ...(status === undefined ? {} : { status }),
    events: events.map(({ hash, author, step, iteration, type, nonce, epoch }) => {
      return { hash, author, step, iteration, type, nonce, epoch };
    }),
    heads: ledger.heads(session),
    equivocations: [...equivocations.values()],
    forks: ledger.forks(session),
  };
}

function withStorageError<Value>(folder: string, read: () => Value): Value {
  try {
    return read();
  } catch (error) {
    throw fileError("Storage", `${folder} cannot be read`, error);
  }
}

/**
 * Returns the device id and roster of a ledger folder, from the headers (`origin`) of its event
 * files. The device comes from the state file, or else the first event file. The roster comes from
 * the newest event file, by `incarnation` (how often the ledger had been opened) and then `part`.
 */
function readIdentity(folder: string, { state, events }: FolderContents) {
  const origins = events.flatMap(({ origin }) => origin ?? []);
  const own = origins.filter(({ account }) => account === (state?.account ?? account));
  const valid = own.flatMap((origin) => {
    const roster = verifiedRoster(origin);
    return roster === undefined ? [] : [{ ...origin, roster }];
  });
  const [first] = valid;
  if (first !== undefined) {
    const device = state?.device ?? first.device;
    const [newest = first] = valid
      .filter((origin) => origin.account === first.account && origin.device === device)
      .toSorted((a, b) => b.incarnation - a.incarnation || b.part - a.part);
    return { roster: newest.roster, device };
  }
  throw new ProtocolError({
    code: "Storage",
    what: `${folder} holds no ledger, or its account record is missing`,
    todo: "Name the folder that a ledger was opened in. A device's is the folder `ledger` inside its own",
  });
}

/**
 * Returns the roster in a log's header, unless it is damaged or forged: the account id must be the
 * hash of its first constitution.
 */
function verifiedRoster({ account, constitution, earlier }: Origin): AccountRoster | undefined {
  const start = {
    account,
    constitution: constitutionOf(constitution),
    earlier: earlier.map(constitutionOf),
  };
  const all = [...start.earlier, start.constitution];
  return all.some(({ hash, height }) => hash === account && height === 0) ? start : undefined;
}
