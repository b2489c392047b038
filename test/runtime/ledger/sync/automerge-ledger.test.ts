/** `AutomergeLedger` and `loadAutomerge`, as programs of format 0 use them. */
import * as Automerge from "@automerge/automerge";
import { Repo } from "@automerge/automerge-repo";
import { expect, test } from "vitest";

import { replicateWith } from "../../../../hosts/automerge/index.ts";
import { AutomergeLedger, inProcessChannel, replicate } from "../../../../runtime/index.ts";
import { loadAutomerge } from "../../../../runtime/node.ts";
import format0 from "../../../compat/fixtures/format-0-documents.json" with { type: "json" };
import { ROSTER, SESSION, emptyLedger, eventOf, failure, reasonsOf } from "../fixtures.ts";
import { mailbox } from "./mesh.ts";

loadAutomerge();

const [one, two] = [eventOf(), eventOf({ author: "bob" })];
const ledgerOf = (device: string) => new AutomergeLedger({ roster: ROSTER, device });

test("replicates over a channel", () => {
  const [alice, bob] = [ledgerOf("alice"), ledgerOf("bob")];
  const { deliver, settle } = mailbox();
  const [near, far] = inProcessChannel({ deliver });
  alice.append(one.bytes);
  replicate(alice, near, "bob");
  replicate(bob, far, "alice");
  bob.append(two.bytes);
  settle();
  expect([alice.size, alice.digest(SESSION)]).toEqual([2, bob.digest(SESSION)]);
});

test("passes changes to a peer that connects to it", () => {
  const [alice, bob] = [ledgerOf("alice"), ledgerOf("bob")];
  const outcomes: string[] = [];
  alice.connect({
    peer: "bob",
    change: (name, change, sentTo) => {
      for (const bytes of [change.slice(1), change, change])
        outcomes.push(bob.receiveChange(name, bytes, sentTo));
    },
  });
  alice.append(one.bytes);
  expect([outcomes, bob.size]).toEqual([["refused", "applied", "known"], 1]);
});

test("saves documents that it, Automerge and replicateWith load", () => {
  const alice = ledgerOf("alice");
  for (const { bytes } of [one, two]) alice.append(bytes);
  const documents = alice.saveDocuments();
  expect(new AutomergeLedger({ roster: ROSTER, device: "alice", documents }).size).toBe(2);
  const [bytes = new Uint8Array()] = documents.map((document) => document.bytes);
  expect(Automerge.load(bytes)).toEqual({ [one.hash]: one.bytes, [two.hash]: two.bytes });
  const other = emptyLedger();
  replicateWith(other, new Repo({}).import(bytes)).close();
  expect(other.size).toBe(2);
});

test("loads the documents that format 0 saved, and so does replicateWith", () => {
  const roster = { ...ROSTER, account: format0.account };
  const documents = format0.documents.map((document) => ({
    ...document,
    bytes: new Uint8Array(Buffer.from(document.bytes, "base64")),
  }));
  const loaded = new AutomergeLedger({ roster, device: "alice", incarnation: 1, documents });
  const replicated = new AutomergeLedger({ roster, device: "bob" });
  for (const { bytes } of documents) replicateWith(replicated, new Repo({}).import(bytes)).close();
  for (const ledger of [loaded, replicated]) {
    expect(format0.events.filter((hash) => ledger.get(hash) === undefined)).toEqual([]);
    expect(Buffer.from(ledger.digest(SESSION)).toString("base64")).toBe(format0.digest);
  }
});

test("reports a document that it cannot read, and keeps it", () => {
  const name = { session: SESSION, epoch: 0, generation: 0 };
  const documents = [{ name, bytes: Uint8Array.of(1, 2, 3), carried: [] }];
  const ledger = new AutomergeLedger({ roster: ROSTER, device: "alice", documents });
  expect([reasonsOf(ledger), ledger.saveDocuments()]).toEqual([["Malformed"], documents]);
});

test("refuses a malformed device id", () => {
  expect(failure(() => ledgerOf("Not An Id")).code).toBe("InvalidInput");
});
