/** Reads a format 0 ledger folder. Its membership events are returned as data and never applied. */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { fileError } from "../../../../dsl/errors/file-error.ts";
import { accountRoster } from "../../../account/authority.ts";
import { eventHash } from "../../../event/envelope.ts";
import { MemoryLedger } from "../../memory.ts";
import type { FileProblem, FolderContents } from "../contents.ts";
import { damageOf } from "../contents.ts";
import type { Files } from "../../../platform/files.ts";
import { kindOf } from "../names.ts";
import { nodeFiles } from "../../../platform/node-files.ts";
import { readRecords } from "../record-file.ts";
import type { StoredRecord } from "../record.ts";
import type { Recovered } from "../recover.ts";
import {
  readFormat0Body,
  readFormat0Closed,
  readFormat0Origin,
  readFormat0State,
} from "./schema.ts";
import type { Format0Body, Format0Closed, Format0Origin } from "./schema.ts";

interface Format0Event extends Format0Body {
  readonly hash: string;
  readonly bytes: Uint8Array;
}

/** @tier advanced */
export interface Format0Ledger extends Format0Origin {
  /** Every logged event, once, in the order in which it was stored. Checksums are verified, signatures are not. */
  readonly events: readonly Format0Event[];
  /** Compacted sessions, with the hashes of the events that they had. */
  readonly closed: readonly Format0Closed[];
  /** The number of events that have disappeared since the ledger was last open. */
  readonly lost: number;
  /** The log and state files that are damaged, and the log files that are missing. */
  readonly problems: readonly FileProblem[];
}

/** Enough bytes for the first record of a ledger's log file, which lists at most 64 devices. */
const ORIGIN_BYTES = 16 * 1024;

/**
 * Reads everything in a ledger folder of format 0, including its threshold-signed account events.
 * Does not modify the folder.
 * @throws ProtocolError `Storage` if the folder cannot be read or holds no such ledger
 * @tier advanced
 */
export function readFormat0Ledger(folder: string, files: Files = nodeFiles): Format0Ledger {
  let ledger: Format0Ledger | undefined;
  try {
    ledger = format0LedgerIn(folder, files);
  } catch (cause) {
    throw fileError("Storage", `${folder} cannot be read`, cause);
  }
  if (ledger !== undefined) return ledger;
  throw new ProtocolError({
    code: "Storage",
    what: `${folder} holds no format 0 ledger`,
    todo: "Name a folder that openLedger wrote. Use readLedger for later formats",
  });
}

/** Reads a format 0 ledger folder, or returns `undefined` if the folder has another format. */
export function format0LedgerIn(folder: string, files: Files): Format0Ledger | undefined {
  // Skip the `document-*` files, which are copies of the logged events.
  const names = files
    .list(folder)
    .filter((file) => kindOf(file) === "events" || kindOf(file) === "state")
    .toSorted((a, b) => a.localeCompare(b, "en", { numeric: true }));
  const origin = names.flatMap((file) => originOf(files, `${folder}/${file}`) ?? []).at(-1);
  if (origin === undefined) return undefined;
  const problems: FileProblem[] = [];
  const records = names.flatMap((file) => {
    const bytes = files.read(`${folder}/${file}`);
    const reading = readRecords(bytes);
    const damage = damageOf(reading, bytes);
    if (damage !== undefined) problems.push({ file, ...damage });
    return reading.records;
  });
  const all = <Value>(
    kind: StoredRecord["kind"],
    read: (payload: Uint8Array) => Value | undefined,
  ): Value[] =>
    records.flatMap((record) => (record.kind === kind ? (read(record.payload) ?? []) : []));
  const events = [...new Map(all("event", eventOf).map((event) => [event.hash, event])).values()];
  const [state] = all("state", readFormat0State);
  for (const { file } of state?.files ?? []) {
    if (kindOf(file) === "events" && !names.includes(file))
      problems.push({
        file,
        fault: "Missing",
        detail: "the file existed when the ledger was last open",
      });
  }
  const lost = Math.max(0, (state?.events ?? 0) - events.length);
  return { ...origin, events, closed: all("closed", readFormat0Closed), lost, problems };
}

function originOf(files: Files, path: string): Format0Origin | undefined {
  try {
    const [first] = readRecords(files.read(path).subarray(0, ORIGIN_BYTES)).records;
    return first && readFormat0Origin(first.payload);
  } catch {
    // Treat an unreadable file as not being of format 0. The reader for the folder's actual format
    // reports it.
    return undefined;
  }
}

function eventOf(bytes: Uint8Array): Format0Event | undefined {
  const body = readFormat0Body(bytes);
  return body && { ...body, hash: eventHash(bytes), bytes };
}

/**
 * Replays a format 0 ledger in memory, for `readLedger`. The events of the founding devices are
 * admitted, and the rest are quarantined.
 */
export function replayFormat0({
  account,
  device,
  devices,
  events,
  problems,
  incarnation,
}: Format0Ledger): {
  ledger: MemoryLedger;
  contents: FolderContents;
  device: string;
  found: Recovered;
} {
  const roster = accountRoster(
    devices.map(({ id, signingKey }) => ({ id, kind: "device", signingKey })),
  );
  const ledger = new MemoryLedger({ ...roster, account });
  for (const { bytes } of events) ledger.append(bytes);
  const contents = { state: undefined, events: [], documents: [], problems, incarnation };
  const found = {
    events: ledger.size,
    lost: 0,
    recovered: [],
    admitted: [],
    refused: events.length - ledger.size,
  };
  return { ledger, contents, device, found };
}
