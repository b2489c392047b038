/** A stored ledger whose membership changes: retracted events are not damage, and missing ones still are. */
import { expect, it } from "vitest";
import type { SignedEvent } from "../../../../runtime/event/envelope.ts";
import { changedByHand } from "../../../../runtime/index.ts";
import { SimulatedDisk } from "../../../../runtime/simulator/world/disk.ts";
import { inspectLedger } from "../../../../runtime/node.ts";
import { openFolder } from "../../../../runtime/ledger/store/open.ts";
import type { OpenLedger } from "../../../../runtime/ledger/store/open.ts";
import { eventOf } from "../fixtures.ts";
import { FOLDER, openAlice } from "./fixtures.ts";

const ofBob: readonly SignedEvent[] = [0, 1].map((nonce) => eventOf({ author: "bob", nonce }));

/** Stores Bob's events, then adopts a roster that removes him and disowns them. */
function disowningBob(files: SimulatedDisk): OpenLedger {
  const opened = openAlice(files);
  const roster = changedByHand(opened.ledger, { remove: ["bob"] });
  for (const { bytes } of [eventOf(), ...ofBob]) opened.ledger.append(bytes);
  opened.flush();
  opened.ledger.adopt(roster);
  return opened;
}

it.each(["close", "crash"])("reports no damage after a removal and a %s", (stop) => {
  const files = new SimulatedDisk();
  const { ledger, close } = disowningBob(files);
  if (stop === "close") close();
  else files.reboot();
  const inspection = inspectLedger(FOLDER, files);
  expect(inspection).toMatchObject({ events: 1, lost: 0, quarantine: [], problems: [] });
  expect(inspection.devices).not.toContain("bob");

  const again = openFolder(files, FOLDER, { roster: ledger.state.roster, device: "alice" });
  expect(again.report).toMatchObject({ events: 1, lost: 0, recovered: 0, problems: [] });
  expect(again.ledger.quarantined()).toEqual([]);
  expect(again.ledger.waiting()).toHaveLength(2);
});

it("does not let retracted events hide a lost one", () => {
  const files = new SimulatedDisk();
  const { ledger, close } = disowningBob(files);
  ledger.append(eventOf({ nonce: 1 }).bytes);
  close();
  const names = files.list(FOLDER).toSorted();
  const newest = names.findLast((name) => name.startsWith("events-"));
  for (const name of names)
    if (name === newest || name.endsWith(".automerge")) files.remove(`${FOLDER}/${name}`);
  const again = openFolder(files, FOLDER, { roster: ledger.state.roster, device: "alice" });
  expect(again.report.lost).toBe(1);
});

it("forgets the rejection of an event that was admitted later", () => {
  const files = new SimulatedDisk();
  const { ledger, close } = openAlice(files);
  const { roster } = ledger.state;
  ledger.adopt(changedByHand(ledger, { remove: ["bob"] }));
  for (const { bytes } of ofBob) expect(ledger.append(bytes).status).toBe("quarantined");
  ledger.adopt(roster);
  close();
  expect(inspectLedger(FOLDER, files)).toMatchObject({ events: 2, lost: 0, quarantine: [] });
});
