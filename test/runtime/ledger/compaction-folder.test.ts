/** What a folder holds of sessions that were closed, over restarts. */
import { expect, test } from "vitest";

import { toHex } from "../../../runtime/crypto/hash.ts";
import { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import { inspectLedger } from "../../../runtime/node.ts";
import { openFolder } from "../../../runtime/ledger/store/open.ts";
import { ROSTER, snapshotVotes, stepEvent } from "../account/fixtures.ts";
import { SimulatedDisk } from "../../../runtime/simulator/world/disk.ts";
import { sessionOf, story } from "./compaction-fixtures.ts";

test("a closed session stays closed, its events leave the disk, and the state is the same", () => {
  const files = new SimulatedDisk();
  const open = () => openFolder(files, "/account", { roster: ROSTER, device: "alice" });
  const bytesOnDisk = () =>
    files
      .list("/account")
      .filter((file) => file.startsWith("events-"))
      .reduce((sum, file) => sum + files.read(`/account/${file}`).length, 0);
  const { id } = sessionOf(1);
  const first = open();
  for (const { bytes } of [...story(1), ...story(2)]) first.ledger.append(bytes);
  const { ledger } = first;
  for (const { bytes } of snapshotVotes(ledger)) ledger.append(bytes);
  const hash = toHex(ledger.state.hash());
  expect(first.compact()).toEqual([id, sessionOf(2).id].sort());
  const left = ledger.events({ session: id }).map((event) => event.hash);
  expect(left).toHaveLength(4);
  first.close();
  const before = bytesOnDisk();

  for (const again of [open(), undefined]) {
    const opened = again ?? open();
    expect(opened.report.problems).toEqual([]);
    expect(toHex(opened.ledger.state.hash())).toBe(hash);
    expect(opened.ledger.events({ session: id }).map((event) => event.hash)).toEqual(left);
    expect(opened.ledger.closed(id)?.leaves).toHaveLength(story(1).length);
    const step = story(1).find((event) => event.step === "Step1" && event.author === "bob");
    expect(opened.ledger.append(step?.bytes ?? new Uint8Array()).status).toBe("known");
    opened.close();
    expect(bytesOnDisk()).toBeLessThan(before);
  }
  expect(inspectLedger("/account", files).unclosed).toEqual([]);
});

test("an event that was dated back stays away over restarts", () => {
  const files = new SimulatedDisk();
  const open = () => openFolder(files, "/account", { roster: ROSTER, device: "alice" });
  const { id } = sessionOf(1);
  const whole = new MemoryLedger(ROSTER);
  for (const { bytes } of [...story(1)]) whole.append(bytes);
  const signed = snapshotVotes(whole);
  const late = stepEvent("bob", { session: id, step: "Late", nonce: 9 });
  const first = open();
  for (const { bytes } of [...story(1), late, ...signed]) first.ledger.append(bytes);
  const status = first.ledger.state.session(id);
  expect(first.compact()).toEqual([id]);
  first.close();
  for (let times = 0; times < 2; times += 1) {
    const again = open();
    const { ledger } = again;
    expect(ledger.get(late.hash)).toBeUndefined();
    expect(ledger.append(late.bytes)).toEqual({ status: "quarantined", reason: "Closed" });
    expect(ledger.state.session(id)).toEqual(status);
    again.close();
  }
});
