/**
 * A proposer on version 0.5 does not wait for the answer of a device that has just joined, until its advertisement
 * arrives. The sessions and votes that carry the plan out can then reach that device before the plan.
 */
import { expect, it, vi } from "vitest";
import { genesisProtocol } from "../../../../protocols/index.ts";
import { keyChangeProtocol } from "../../../../protocols/key-change/index.ts";
import { readRecord } from "../../../../runtime/event/record.ts";
import { FORMAT_SESSION } from "../../../../runtime/format.ts";
import type { DeviceAgent, SignedEvent } from "../../../../runtime/index.ts";
import { hasRecentGap } from "../../../../runtime/ledger/gaps.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import { anything } from "../../../../runtime/schema.ts";
import { found } from "../../../runtime/stage.ts";
import { teamOf } from "../team.ts";
import { DAY } from "../world/world.ts";
import { Scene, of } from "./scene.ts";

const names = ["laptop", "phone", "tablet"];

function isPlan(event: SignedEvent): boolean {
  const record = readRecord(event);
  return record.kind === "opened" && record.session.protocol === keyChangeProtocol.name;
}

const answers = noteType("keys", "AnswerKeyChange", anything());

/** Makes the proposer act as version 0.5 does: it takes the silence of the new device for consent. */
function assumeConsent({ ledger }: DeviceAgent, silent: DeviceAgent): void {
  const events = ledger.events.bind(ledger);
  vi.spyOn(ledger as Required<typeof ledger>, "recentEvents").mockImplementation((filter) => {
    const real = events(filter);
    if (filter.type !== "AnswerKeyChange") return real;
    const answered = new Set(
      real
        .filter(({ author }) => author === silent.device.id)
        .map(({ payload }) => (payload as { readonly plan: string }).plan),
    );
    const assumed = ledger.state
      .sessions()
      .filter(({ id, protocol }) => protocol === keyChangeProtocol.name && !answered.has(id))
      .map(({ id }) => answers.sign(silent, { plan: id, answer: { deals: true, votes: true } }));
    return [...real, ...assumed];
  });
}

/** @param late the epochs that a plan takes to reach the tablet */
async function withNewTablet(late: number, answer = true) {
  const asked: string[] = [];
  const ask = (name: string, verdict: boolean) => () => (asked.push(name), verdict);
  const policy = {
    keyChange: ask("keyChange", answer),
    reshare: ask("reshare", false),
    change: ask("change", false),
  };
  const team = await teamOf(names, (name) => (name === "tablet" ? policy : {}), {
    delay: (event, to) => {
      if (event.session === FORMAT_SESSION && event.author === "tablet") return 10_000;
      return to === "tablet" && isPlan(event) ? late : 0;
    },
  });
  const laptop = found(team.members[0]).account;
  assumeConsent(laptop.agent, found(team.members[2]).account.agent);
  return { ...team, laptop, asked };
}

it.each([
  ["a holder", names, 5],
  ["a holder, beyond the session's timeout", names, 25],
  ["a voter", ["laptop", "phone"], 5],
])("asks once about a new key whose plan arrives late: %s", async (_, members, late) => {
  const { laptop, until, asked } = await withNewTablet(late);
  await until(laptop.makeKey("dkd", { members, threshold: 2 }));
  expect(laptop.constitution.keys).toMatchObject([{ keyset: "dkd", threshold: 2 }]);
  expect(asked).toEqual(["keyChange"]);
});

it("asks once about a resharing whose plan arrives late", async () => {
  const { laptop, until, asked } = await withNewTablet(5);
  await until(laptop.makeKey("dkd", { members: names, threshold: 3 }));
  await until(laptop.reshare("dkd", { threshold: 2 }));
  expect(laptop.constitution.keys).toMatchObject([{ keyset: "dkd", threshold: 2 }]);
  expect(asked).toEqual(["keyChange", "keyChange"]);
});

it("applies a refusal of the late plan", async () => {
  const { laptop, until, asked } = await withNewTablet(5, false);
  await expect(
    until(laptop.makeKey("dkd", { members: names, threshold: 2 })),
  ).rejects.toMatchObject({ code: "Aborted", reason: "Declined" });
  expect(asked).toEqual(["keyChange"]);
});

it("falls back to policy.change if the plan never arrives", async () => {
  const { laptop, until, asked } = await withNewTablet(10_000);
  await expect(
    until(laptop.makeKey("dkd", { members: ["laptop", "phone"], threshold: 2 })),
  ).rejects.toMatchObject({ code: "Aborted", reason: "Declined" });
  expect(asked).toEqual(["change"]);
});

it("does not wait for events that a restore has lost for good", async () => {
  const both = of(2, "laptop", "phone");
  const w = await Scene.create(both.members);
  const backup = w.backup("laptop");
  await w.close("phone");
  // Only the second ticket is still on the relay when the phone returns.
  for (const days of [20, 15]) {
    await w.run(w.home("laptop").issueTicket());
    await w.pass(days * DAY);
  }
  w.restore("laptop", backup);
  await w.open("phone");
  await w.open("laptop", { restored: true });
  await w.pass(600);
  const { ledger } = w.on("phone").agent;
  expect(hasRecentGap(ledger, "laptop", Infinity)).toBe(true);

  await w.run(w.on("laptop").makeKey("sig", both), 10);
  // Without a plan, as an application that runs the protocol itself proposes it.
  const { result } = w.on("laptop").agent.start(genesisProtocol, {
    params: { keyset: "dkd", threshold: 2 },
    participants: { member: both.members },
    inputs: { account: ledger.account, save: () => undefined },
  });
  expect(await w.run(result, 10)).toHaveLength(2);
});
