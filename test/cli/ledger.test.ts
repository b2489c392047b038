/** `aura ledger inspect` on folders that a ledger wrote. */
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as Automerge from "@automerge/automerge";
import { afterEach, beforeEach, describe, expect, test } from "vitest";

import { saveAccount, openKeyStore } from "../../hosts/device/folder/folder.ts";
import { addLedger } from "../../cli/commands/ledger.ts";
import { runCommand } from "../../codegen/command.ts";
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import { changedByHand } from "../../runtime/index.ts";
import { openLedger } from "../../runtime/ledger/store/open.ts";
import { nodeFiles } from "../../runtime/platform/node-files.ts";
import { MemoryLedger } from "../../runtime/ledger/memory.ts";
import { ROSTER as GROUP, snapshotVotes } from "../runtime/account/fixtures.ts";
import { sessionOf, story } from "../runtime/ledger/compaction-fixtures.ts";
import { ROSTER, SESSION, eventOf } from "../runtime/ledger/fixtures.ts";

let folder = "";
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "aura-inspect-"));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

async function aura(...args: readonly string[]) {
  const [out, errors]: [string[], string[]] = [[], []];
  const host = {
    cwd: folder,
    out: (line: string) => void out.push(line),
    error: (line: string) => void errors.push(line),
  };
  return { code: await runCommand(args, [addLedger], host), out, errors };
}

/** A closed ledger of Alice's in the folder. */
function written(events: readonly SignedEvent[], refused: readonly Uint8Array[] = []): void {
  const open = openLedger(join(folder, "own"), { roster: ROSTER, device: "alice" });
  for (const bytes of [...events.map((event) => event.bytes), ...refused])
    open.ledger.append(bytes);
  open.close();
}

function contents(): ReadonlyMap<string, string> {
  const own = join(folder, "own");
  return new Map(
    readdirSync(own).map((name) => [name, readFileSync(join(own, name)).toString("hex")]),
  );
}

describe("aura ledger inspect", () => {
  const honest = [eventOf(), eventOf({ author: "bob", session: ROSTER.account, epoch: 4 })];

  test("uses the roster in the key store, which earlier releases did not record in the ledger", async () => {
    written(honest);
    const store = openKeyStore({ folder }, nodeFiles);
    store.save("device", {});
    saveAccount(store, "alice", {
      roster: changedByHand(new MemoryLedger(ROSTER), { remove: ["bob"] }),
    });
    const { code, out } = await aura("ledger", "inspect", "own", "--json");
    expect(code).toBe(0);
    const devices = ROSTER.constitution.devices.map(({ id }) => id).filter((id) => id !== "bob");
    expect(JSON.parse(out.join(""))).toMatchObject({ devices, lost: 0, quarantine: [] });

    writeFileSync(join(folder, "keys", "vault.key"), "damaged");
    expect((await aura("ledger", "inspect", "own")).code).toBe(0);
  });

  test("reads a copy that Automerge has merged and saved, and opening recovers from it", async () => {
    written(honest);
    const copy = (session: string): string => join(folder, "own", `${session}.automerge`);
    const load = (session: string) => Automerge.load(readFileSync(copy(session)));
    writeFileSync(
      copy(SESSION),
      Automerge.save(Automerge.merge(load(ROSTER.account), load(SESSION))),
    );
    expect((await aura("ledger", "inspect", "own")).code).toBe(0);

    rmSync(copy(ROSTER.account));
    const log = join(folder, "own", "events-1-0");
    const stored = readFileSync(log);
    writeFileSync(log, stored.subarray(0, stored.indexOf(honest[0]?.bytes ?? "")));
    const { out } = await aura("ledger", "inspect", "own");
    expect(out).toContain("  2 events recovered from Automerge documents");
    const open = openLedger(join(folder, "own"), { roster: ROSTER, device: "alice" });
    open.close();
    expect(open.report).toMatchObject({ events: 2, recovered: 2, lost: 0 });
  });

  test("lists sessions and events, and changes nothing", async () => {
    written(honest);
    const before = contents();
    const [first = eventOf(), second = eventOf()] = honest;
    const { code, out, errors } = await aura("ledger", "inspect", "own");
    expect([code, errors]).toEqual([0, []]);
    const accountFirst = ROSTER.account < SESSION;
    const own = [
      "",
      `account's own session ${ROSTER.account}: 1 event`,
      `  ${second.hash.slice(0, 12)} bob CachePresenceTicket CachePresenceTicket, nonce 0, epoch 4`,
    ];
    const other = [
      "",
      `session ${SESSION}: 1 event`,
      `  ${first.hash.slice(0, 12)} alice Commit RecordCommitment, nonce 0, epoch 1`,
    ];
    expect(out.slice(0, 2)).toEqual([
      `account ${ROSTER.account}`,
      "device alice of alice, bob, carol, dave, erin, opened 1 times",
    ]);
    expect(out[2]).toMatch(/^2 events up to epoch 4, state [0-9a-f]{64}$/);
    expect(out.slice(3)).toEqual(accountFirst ? [...own, ...other] : [...other, ...own]);
    expect(contents()).toEqual(before);
  });

  test("gives one state to two devices that hold the same events", async () => {
    const states: unknown[] = [];
    for (const events of [honest, honest.toReversed()]) {
      rmSync(join(folder, "own"), { recursive: true, force: true });
      written(events);
      states.push((await aura("ledger", "inspect", "own")).out[2]);
    }
    expect(states[0]).toBe(states[1]);
    written([eventOf({ nonce: 1 })]);
    expect((await aura("ledger", "inspect", "own")).out[2]).not.toBe(states[0]);
  });

  test("shows evidence and refused input, and exits with 1", async () => {
    const two = [eventOf({ author: "bob", payload: 1 }), eventOf({ author: "bob", payload: 2 })];
    written(two, [Uint8Array.of(0xf6)]);
    const { code, out } = await aura("ledger", "inspect", "own");
    expect(code).toBe(1);
    const [low = "", high = ""] = two.map(({ hash }) => hash.slice(0, 12)).sort();
    expect(out).toContain(`  evidence: bob equivocated at Commit: ${low}, ${high}`);
    expect(out).toContain(`  evidence: bob used nonce 0 twice: ${low}, ${high}`);
    expect(out).toContain("refused: 1");
    expect(out.find((line) => line.startsWith("  Malformed: "))).toBeDefined();
  });

  test("lists sessions that the account has closed, and of which other events are here", async () => {
    const ledger = new MemoryLedger(GROUP);
    for (const { bytes } of [...story(1)]) ledger.append(bytes);
    const signed = snapshotVotes(ledger);
    const events = [...story(1).slice(2), ...signed];
    const open = openLedger(join(folder, "own"), { roster: GROUP, device: "alice" });
    for (const { bytes } of events) open.ledger.append(bytes);
    open.close();
    const { code, out } = await aura("ledger", "inspect", "own");
    expect(code).toBe(0);
    const at = out.indexOf("sessions whose events differ from their snapshot: 1");
    expect(out[at + 1]).toContain(`  session ${sessionOf(1).id}: ${story(1).length - 2} events`);
  });

  test("shows damage, what documents still hold and what is lost, and exits with 1", async () => {
    written(honest);
    const path = join(folder, "own", "events-1-0");
    const bytes = readFileSync(path);
    writeFileSync(path, bytes.subarray(0, bytes.length - 9));
    const { code, out } = await aura("ledger", "inspect", "own");
    expect(code).toBe(1);
    expect(out.slice(-3)).toEqual([
      "damage: 1 file",
      "  events-1-0: Torn, the file ends in the middle of a record",
      "  1 event recovered from Automerge documents",
    ]);
    for (const name of readdirSync(join(folder, "own"))) {
      if (name.endsWith(".automerge")) rmSync(join(folder, "own", name));
    }
    expect((await aura("ledger", "inspect", "own")).out.at(-1)).toBe(
      "  1 event lost: peers may have them",
    );
  });

  test("prints the same as JSON", async () => {
    written(honest, [Uint8Array.of(0xf6)]);
    const { code, out } = await aura("ledger", "inspect", "own", "--json");
    expect(code).toBe(0);
    const printed: unknown = JSON.parse(out.join("\n"));
    expect(printed).toMatchObject({
      account: ROSTER.account,
      device: "alice",
      events: 2,
      lost: 0,
      problems: [],
      quarantine: [{ reason: "Malformed", bytes: "f6" }],
    });
  });

  test.each([
    [
      "a folder that is not there",
      "nowhere",
      /nowhere cannot be read: there is no such file or folder\./,
    ],
    ["a folder without a ledger", ".", /holds no ledger, or its account record is missing/],
  ])("exits with 2 for %s", async (_, where, says) => {
    const { code, out, errors } = await aura("ledger", "inspect", where);
    expect([code, out]).toEqual([2, []]);
    expect(errors.join("\n")).toMatch(says);
  });

  test("lets no control character of a peer's reach the terminal", async () => {
    const open = openLedger(join(folder, "own"), { roster: ROSTER, device: "alice" });
    open.ledger.refuse("BadFrame", "bob: \u001b[2Jnothing to see");
    open.close();
    const line = (await aura("ledger", "inspect", "own")).out.at(-1);
    expect(line).toBe("  BadFrame: bob: \u{fffd}[2Jnothing to see");
  });
});
