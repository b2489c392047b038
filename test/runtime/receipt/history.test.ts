/** The membership history of a receipt, on replicas that did not follow every change by votes. */
import { expect, it } from "vitest";
import type { AccountRoster } from "../../../runtime/index.ts";
import { MemoryLedger, encodeRoster, readRoster } from "../../../runtime/index.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { verifyHistory, historyOf } from "../../../runtime/receipt/history.ts";
import { describeChange } from "../../../runtime/receipt/changes.ts";
import { currentWording, version1Wording } from "../../../runtime/receipt/wording.ts";
import { ROSTER, adopted, deviceMember, withFrank } from "../account/fixtures.ts";

const invitation: AccountRoster = {
  account: ROSTER.account,
  constitution: withFrank.next,
  earlier: [ROSTER.constitution],
};

function changesOn(
  votes: readonly SignedEvent[],
  devices: readonly string[],
): ReturnType<typeof verifyHistory> {
  const ledger = new MemoryLedger(readRoster(encodeRoster(invitation)));
  for (const { bytes } of votes) expect(ledger.append(bytes).status).toBe("admitted");
  return verifyHistory(historyOf(ledger, devices));
}

it("lists a constitution once, though both the invitation and the votes carry it", () => {
  const withGina = adopted({ add: [deviceMember("gina")] }, withFrank.next);
  expect(changesOn([...withFrank.votes, ...withGina.votes], ["gina"])).toMatchObject([
    { height: 0 },
    { says: "frank joins", votedBy: ["alice", "bob"] },
    { says: "gina joins" },
  ]);
});

it("shows a change as unproved if the replica has fewer votes for it than a quorum", () => {
  expect(changesOn(withFrank.votes.slice(0, 1), ["frank"])).toMatchObject([
    { height: 0 },
    { says: "frank joins", votedBy: [] },
  ]);
});

it.each([
  [currentWording, "frank and gina join", "frank and gina leave"],
  [version1Wording, "frank, gina joins", "frank, gina leaves"],
])("describes a change of two members in version $0.version", (wording, joined, left) => {
  const { next } = adopted({ add: [deviceMember("gina")] }, withFrank.next);
  expect(describeChange(next, ROSTER.constitution, wording)).toBe(joined);
  expect(describeChange(ROSTER.constitution, next, wording)).toBe(left);
});
