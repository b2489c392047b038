/** The Automerge documents in which format 0 saved a ledger. */
import { Repo } from "@automerge/automerge-repo";
import { expect, it } from "vitest";
import { replicateWith } from "../../hosts/automerge/index.ts";
import { MemoryLedger } from "../../runtime/index.ts";
import { HashTree } from "../../runtime/ledger/hash-tree.ts";
import { ROSTER, SESSION } from "../runtime/ledger/fixtures.ts";
import format0 from "./fixtures/format-0-documents.json" with { type: "json" };

it("loads exactly their events with replicateWith", () => {
  const ledger = new MemoryLedger({ ...ROSTER, account: format0.account });
  for (const { bytes } of format0.documents)
    replicateWith(ledger, new Repo({}).import(Buffer.from(bytes, "base64"))).close();
  const events = ledger.sessions().flatMap((session) => ledger.events({ session }));
  expect(events.map(({ hash }) => hash).toSorted()).toEqual(format0.events.toSorted());
  const tree = new HashTree(ledger.events({ session: SESSION }).map(({ hash }) => hash));
  expect(Buffer.from(tree.digest()).toString("base64")).toBe(format0.digest);
});
