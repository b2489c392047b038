/** A ledger in a folder: what comes back, and what is reported. */

import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "vitest";

import { readRecords } from "../../../../runtime/ledger/store/record-file.ts";
import { encode, readCbor } from "../../../../runtime/value/cbor.ts";
import { encodeRecord } from "../../../../runtime/ledger/store/record.ts";
import { replicate } from "../../../../runtime/ledger/sync/replicator.ts";
import { openFolder, openLedger } from "../../../../runtime/ledger/store/open.ts";
import { inProcessChannel } from "../../../../runtime/ledger/sync/channel.ts";
import {
  ROSTER,
  SESSION,
  emptyLedger,
  eventOf,
  failure,
  reasonsOf,
  rosterOf,
} from "../fixtures.ts";
import { ROSTER as GROUP, stepEvent, withFrank } from "../../account/fixtures.ts";
import { mailbox } from "../sync/mesh.ts";
import { FOLDER, hashesOf, heldBy, openAlice, someEvents } from "./fixtures.ts";
import { SimulatedDisk } from "../../../../runtime/simulator/world/disk.ts";

const folders: string[] = [];
function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "aura-ledger-"));
  folders.push(folder);
  return folder;
}
afterEach(() => {
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true, force: true });
});

/** A folder in memory that was closed in order, with these events. */
function closedFolder(count = 6) {
  const files = new SimulatedDisk();
  const events = someEvents(count);
  const { ledger, close } = openAlice(files);
  for (const { bytes } of events) ledger.append(bytes);
  ledger.refuse("BadFrame", "bob: noise", Uint8Array.of(1, 2));
  close();
  return { files, events, hashes: hashesOf(events) };
}

function fileThat(files: SimulatedDisk, starts: string): string {
  const name = files.list(FOLDER).find((file) => file.startsWith(starts));
  if (name === undefined) throw new Error(`no file ${starts}`);
  return `${FOLDER}/${name}`;
}

function edit(files: SimulatedDisk, path: string, change: (bytes: Uint8Array) => Uint8Array): void {
  const all = files.snapshot();
  all.set(path, change(all.get(path) ?? new Uint8Array()));
  files.restore(all);
}

describe("a folder on the disk", () => {
  test("gives back events, quarantine and documents, under a higher incarnation", () => {
    const folder = join(newFolder(), "deep", "ledger");
    const options = { roster: ROSTER, device: "alice" };
    const first = openLedger(folder, options);
    const events = someEvents(8);
    for (const { bytes } of events) first.ledger.append(bytes);
    first.ledger.append(Uint8Array.of(0xf6));
    first.close();
    const second = openLedger(folder, options);
    expect(heldBy(second.ledger)).toEqual(hashesOf(events));
    expect(reasonsOf(second.ledger)).toEqual(["Malformed"]);
    expect(second.report).toEqual({
      incarnation: 2,
      events: 8,
      recovered: 0,
      refused: 0,
      lost: 0,
      problems: [],
    });
    second.close();
    second.close();
    expect(readdirSync(folder).filter((name) => name.endsWith(".automerge"))).toHaveLength(2);
  });

  test("is open in one process at a time; the lock of a dead one does not count", () => {
    const folder = newFolder();
    const options = { roster: ROSTER, device: "alice" };
    const open = openLedger(folder, options);
    expect(failure(() => openLedger(folder, options)).message).toContain(`process ${process.pid}`);
    open.close();
    writeFileSync(join(folder, "lock"), "999999999");
    openLedger(folder, options).close();
    writeFileSync(join(folder, "lock"), "noise");
    openLedger(folder, options).close();
  });

  test("takes nothing after it was closed", () => {
    const { ledger } = openAlice(new SimulatedDisk());
    const open = openAlice(new SimulatedDisk());
    open.close();
    expect(failure(() => open.ledger.append(eventOf().bytes)).code).toBe("Storage");
    expect(ledger.append(eventOf().bytes).status).toBe("admitted");
  });

  test("tells nobody of an event that cannot be stored, and is as if it had never been offered", () => {
    const files = new SimulatedDisk(() => 0.9);
    const { ledger } = openAlice(files);
    const told: string[] = [];
    ledger.subscribe(({ hash }) => told.push(`subscriber ${hash}`));
    ledger.connect({ id: "bob", send: ([event]) => told.push(`bob ${event?.hash}`) });
    const [own, theirs] = [eventOf(), eventOf({ author: "bob" })];
    const views = [own, theirs].map(({ bytes }) => {
      files.plan = { at: files.calls, kind: "error" };
      expect(failure(() => ledger.append(bytes)).code).toBe("Storage");
      return [ledger.events({ session: SESSION }), ledger.shared().size(), ledger.epoch];
    });
    const nothing = [[], 0, 0];
    expect([views, told]).toEqual([[nothing, nothing], []]);
    expect(ledger.append(own.bytes).status).toBe("admitted");
    expect(told).toEqual([`bob ${own.hash}`, `subscriber ${own.hash}`]);
    files.reboot();
    expect(heldBy(openAlice(files).ledger)).toEqual(hashesOf([own]));
  });

  test("has one content for a slot, whatever a failed write has left on the disk", () => {
    // The disk fails after it has written the event, and the power goes later: what was written then counts.
    for (const draws of [0.6, 0.9, 0.99]) {
      const files = new SimulatedDisk(() => draws);
      const { ledger } = openAlice(files);
      for (const step of [1, 2, 3]) {
        files.plan = { at: files.calls + step, kind: "error" };
        try {
          ledger.append(eventOf({ payload: { step } }).bytes);
        } catch (error) {
          expect(error).toMatchObject({ code: "Storage" });
        }
        files.plan = undefined;
      }
      const said = ledger.append(eventOf({ payload: { step: 4 } }).bytes);
      expect(said.status).toBe("admitted");
      const held = heldBy(ledger);
      files.reboot();
      const back = openAlice(files).ledger;
      expect(heldBy(back)).toEqual(held);
    }
  });

  test("does not bring back an event whose write failed, when it is closed after that", () => {
    const files = new SimulatedDisk();
    const open = openAlice(files);
    // The event is written, and then not synchronised.
    files.plan = { at: files.calls + 1, kind: "error" };
    expect(failure(() => open.ledger.append(eventOf().bytes)).code).toBe("Storage");
    files.plan = undefined;
    open.close();
    expect(heldBy(openAlice(files).ledger)).toEqual([]);
  });

  test("keeps what waits for its author to be known", () => {
    const files = new SimulatedDisk();
    const open = () => openFolder(files, FOLDER, { roster: GROUP, device: "alice" });
    const first = open();
    const early = stepEvent("frank");
    expect(first.ledger.append(early.bytes).status).toBe("quarantined");
    first.close();
    const { ledger } = open();
    for (const { bytes } of withFrank.votes) ledger.append(bytes);
    expect(ledger.get(early.hash)).toEqual(early);
  });

  test("of another account or device is refused", () => {
    const { files } = closedFolder();
    const other = { roster: rosterOf(3), device: "alice" };
    expect(failure(() => openFolder(files, FOLDER, other)).code).toBe("Storage");
    const bob = { roster: ROSTER, device: "bob" };
    expect(failure(() => openFolder(files, FOLDER, bob)).code).toBe("Storage");
    const stranger = { roster: ROSTER, device: "No id" };
    expect(failure(() => openFolder(new SimulatedDisk(), FOLDER, stranger)).code).toBe(
      "InvalidInput",
    );
    expect(openAlice(files).report.problems).toEqual([]);
  });

  test("is not a file, and not in one", () => {
    const file = join(newFolder(), "file");
    writeFileSync(file, "");
    for (const folder of [file, join(file, "ledger")]) {
      const { code, message } = failure(() =>
        openLedger(folder, { roster: ROSTER, device: "alice" }),
      );
      expect([code, message]).toEqual([
        "Storage",
        expect.stringContaining(`${folder} is not a folder`),
      ]);
    }
  });

  test("is not opened without the events of a file that cannot be read now", () => {
    const { files, hashes } = closedFolder();
    const read = files.read.bind(files);
    for (const name of ["events-1-0", "state"]) {
      files.read = (path) => {
        if (path.endsWith(name)) throw new Error("EIO");
        return read(path);
      };
      const { code, message } = failure(() => openAlice(files));
      expect([code, message]).toEqual([
        "Storage",
        expect.stringContaining(`${name} cannot be read`),
      ]);
    }
    files.read = read;
    const { ledger, report } = openAlice(files);
    expect([heldBy(ledger), report.problems]).toEqual([hashes, []]);
  });

  test("of the former version opens, with the numbers and fields that its records have", () => {
    const { files, hashes } = closedFolder();
    for (const [name, kind] of [["events-1-0", "origin"] as const, ["state", "state"] as const]) {
      edit(files, `${FOLDER}/${name}`, (bytes) => {
        const [first, ...others] = readRecords(bytes).records;
        const reading = readCbor(first?.payload ?? bytes, { maxBytes: 1 << 20, maxDepth: 6 });
        const value: unknown = reading.ok ? reading.value : undefined;
        const fields = Object.entries(value ?? {});
        const former = fields.filter(([field]) => field !== "cut" && field !== "waiting");
        const rest = others.map((record) => encodeRecord(record.kind, record.payload));
        return Buffer.concat([encodeRecord(kind, encode(Object.fromEntries(former))), ...rest]);
      });
    }
    const { ledger, report } = openAlice(files);
    expect(heldBy(ledger)).toEqual(hashes);
    // Without these fields the file is shorter than the state says.
    expect(report.problems.filter(({ fault }) => fault !== "Torn")).toEqual([]);
    const kinds = ["origin", "event", "state", "document", "closed"] as const;
    const numbers = kinds.map((kind) => encodeRecord(kind, new Uint8Array())[4]);
    expect(numbers).toEqual([0, 1, 2, 3, 4]);
  });

  test("keeps few files, however often it is opened", () => {
    const files = new SimulatedDisk();
    const events = someEvents(60);
    for (const { bytes } of events) {
      const open = openAlice(files);
      open.ledger.append(bytes);
      open.close();
    }
    const last = openAlice(files);
    expect(heldBy(last.ledger)).toEqual(hashesOf(events));
    expect(files.list(FOLDER).length).toBeLessThan(24);
  });
});

describe("damage", () => {
  test("of a file of events is reported, the file set aside, and nothing lost", () => {
    const { files, hashes } = closedFolder();
    const path = fileThat(files, "events");
    edit(files, path, (bytes) => bytes.with(bytes.length - 700, (bytes.at(-700) ?? 0) ^ 4));
    const open = openAlice(files);
    expect(open.report.problems.map(({ fault }) => fault)).toEqual(["Damaged"]);
    expect([open.report.recovered, open.report.lost]).toEqual([1, 0]);
    expect(heldBy(open.ledger)).toEqual(hashes);
    expect(files.list(FOLDER)).toContain("events-1-0.corrupt-1");
    open.close();
    expect(openAlice(files).report).toMatchObject({ events: 6, recovered: 0, problems: [] });
  });

  test("of both copies of an event is a loss that is counted", () => {
    const { files, hashes } = closedFolder();
    files.remove(fileThat(files, "5e"));
    edit(files, fileThat(files, "events"), (bytes) => {
      const end = bytes.length - (bytes.length % 7);
      return bytes.with(end - 700, (bytes[end - 700] ?? 0) ^ 4);
    });
    const { ledger, report } = openAlice(files);
    expect(report.problems.map(({ fault }) => fault).sort()).toEqual(["Damaged", "Missing"]);
    expect(report.lost).toBe(1);
    expect(heldBy(ledger)).toHaveLength(hashes.length - 1);
  });

  test("of a document is reported, the file set aside, and nothing lost", () => {
    const { files, hashes } = closedFolder();
    edit(files, fileThat(files, "5e"), (bytes) => bytes.with(90, (bytes[90] ?? 0) ^ 4));
    const open = openAlice(files);
    expect(open.report.problems).toHaveLength(1);
    expect(heldBy(open.ledger)).toEqual(hashes);
    expect(files.list(FOLDER).filter((name) => name.endsWith(".corrupt-1"))).toHaveLength(1);
  });

  test("of the state costs the quarantine list only", () => {
    const { files, hashes } = closedFolder();
    edit(files, `${FOLDER}/state`, (bytes) => bytes.with(40, (bytes[40] ?? 0) ^ 4));
    const { ledger, report } = openAlice(files);
    expect(report.problems).toMatchObject([{ file: "state", fault: "Damaged" }]);
    expect(report.incarnation).toBe(2);
    expect([heldBy(ledger), reasonsOf(ledger)]).toEqual([hashes, []]);
  });

  test("a file that is gone is reported, and documents bring its events back", () => {
    const { files, hashes } = closedFolder();
    files.remove(fileThat(files, "events"));
    const open = openAlice(files);
    expect(open.report.problems).toMatchObject([{ file: "events-1-0", fault: "Missing" }]);
    expect(open.report).toMatchObject({ events: 6, recovered: 6, incarnation: 2 });
    expect(heldBy(open.ledger)).toEqual(hashes);
    // They are stored as events again, at once.
    files.reboot();
    expect(openAlice(files).report).toMatchObject({ events: 6, recovered: 0 });
  });

  test("documents that are gone are made again from the events", () => {
    const { files, hashes } = closedFolder();
    for (const name of files.list(FOLDER)) {
      if (name.endsWith(".automerge")) files.remove(`${FOLDER}/${name}`);
    }
    const { ledger, report } = openAlice(files);
    expect(report.problems.map(({ fault }) => fault)).toEqual(["Missing", "Missing"]);
    expect(heldBy(ledger)).toEqual(hashes);
    const { deliver, settle } = mailbox();
    const bob = emptyLedger();
    const [a, b] = inProcessChannel({ deliver });
    replicate(ledger, a, "bob");
    replicate(bob, b, "alice");
    settle();
    expect(heldBy(bob)).toEqual(hashes);
  });

  test("a torn end is reported and cut off", () => {
    const { files, hashes } = closedFolder();
    const path = fileThat(files, "events");
    edit(files, path, (bytes) => bytes.slice(0, -10));
    const open = openAlice(files);
    expect(open.report.problems).toMatchObject([{ file: "events-1-0", fault: "Torn" }]);
    expect(heldBy(open.ledger)).toEqual(hashes);
    expect(files.list(FOLDER)).not.toContain("events-1-0");
  });

  test("files under each other's names are reported", () => {
    const { files, hashes } = closedFolder();
    const all = files.snapshot();
    const [one = "", two = ""] = [...all.keys()].filter((name) => name.endsWith(".automerge"));
    const [first = new Uint8Array(), second = new Uint8Array()] = [all.get(one), all.get(two)];
    files.restore(all.set(one, second).set(two, first));
    const open = openAlice(files);
    const faults = open.report.problems.map(({ fault }) => fault);
    expect(faults).toEqual(["Misplaced", "Misplaced"]);
    expect(heldBy(open.ledger)).toEqual(hashes);
  });

  test("a file of another account is set aside, and files of no ledger stay", () => {
    const { files, hashes } = closedFolder();
    const other = new SimulatedDisk();
    openFolder(other, FOLDER, { roster: rosterOf(3), device: "alice" }).close();
    const foreign = other.read(`${FOLDER}/events-1-0`);
    files.create(`${FOLDER}/events-7-0`, foreign);
    files.create(`${FOLDER}/notes.txt`, Uint8Array.of(1));
    const open = openAlice(files);
    const faults = open.report.problems.map(({ fault }) => fault).sort();
    expect(faults).toEqual(["Misplaced", "Stray"]);
    expect(heldBy(open.ledger)).toEqual(hashes);
    expect(files.list(FOLDER)).toContain("notes.txt");
  });
});

describe("a device that comes back", () => {
  test("without its documents, or its folder, writes on, and all agree", () => {
    for (const lost of ["nothing", "documents", "folder"]) {
      const { deliver, settle } = mailbox();
      const files = new SimulatedDisk();
      const bob = emptyLedger();
      const link = (ledger: ReturnType<typeof emptyLedger>) => {
        const [a, b] = inProcessChannel({ deliver });
        return [replicate(ledger, a, "bob"), replicate(bob, b, "alice")];
      };
      const first = openAlice(files);
      const links = link(first.ledger);
      first.ledger.append(eventOf({ nonce: 0 }).bytes);
      settle();
      first.close();
      for (const end of links) end.close();
      for (const path of files.snapshot().keys()) {
        if (lost === "folder" || (lost === "documents" && path.endsWith(".automerge"))) {
          files.remove(path);
        }
      }
      const second = openAlice(files);
      link(second.ledger);
      second.ledger.append(eventOf({ nonce: 1 }).bytes);
      settle();
      bob.append(eventOf({ author: "bob" }).bytes);
      settle();
      expect(heldBy(second.ledger)).toHaveLength(3);
      expect(heldBy(bob)).toEqual(heldBy(second.ledger));
    }
  });
});

test("a power cut while a torn log is repaired makes no file look lost", () => {
  const events = someEvents(3);
  for (let at = 0, isCut = true; isCut; at += 1) {
    const files = new SimulatedDisk(() => 0.9);
    const open = openAlice(files);
    for (const { bytes } of events) open.ledger.append(bytes);
    open.close();
    const log = [...files.snapshot().keys()].find((path) => path.includes("/events-")) ?? "";
    files.append(log, Uint8Array.of(0));
    files.sync(log);
    files.plan = { at: files.calls + at, kind: "power" };
    try {
      openAlice(files);
    } catch (error) {
      if (files.hasPower) throw error;
    }
    isCut = !files.hasPower;
    files.reboot();
    const { ledger, report } = openAlice(files);
    expect(heldBy(ledger)).toEqual(hashesOf(events));
    expect(report.problems.filter(({ fault }) => fault === "Missing")).toEqual([]);
  }
});
