/**
 * A device that has just joined looks like a format 1 device until its advertisement arrives, so the proposer of a key
 * change does not wait for its answer. The sessions and votes that carry the plan out can then reach it before the plan.
 */
import { expect, it } from "vitest";
import { keyChangeProtocol } from "../../../protocols/key-change/index.ts";
import { readRecord } from "../../../runtime/event/record.ts";
import { FORMAT_SESSION } from "../../../runtime/format.ts";
import type { SignedEvent } from "../../../runtime/index.ts";
import { found } from "../../runtime/stage.ts";
import { teamOf } from "../team.ts";

const names = ["laptop", "phone", "tablet"];

function isPlan(event: SignedEvent): boolean {
  const record = readRecord(event);
  return record.kind === "opened" && record.session.protocol === keyChangeProtocol.name;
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
  return { ...team, laptop: found(team.members[0]).account, asked };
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

it("asks about the key itself if the plan never arrives", async () => {
  const { laptop, until, asked } = await withNewTablet(10_000);
  await expect(
    until(laptop.makeKey("dkd", { members: ["laptop", "phone"], threshold: 2 })),
  ).rejects.toMatchObject({ code: "Aborted", reason: "Declined" });
  expect(asked).toEqual(["change"]);
});
