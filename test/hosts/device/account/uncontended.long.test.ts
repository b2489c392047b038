/** When a resharing asks the voters not to wait for rivals. */
import { expect, it } from "vitest";
import { protectedParams } from "../../../../protocols/resharing/context.ts";
import { openedStep, readRecord } from "../../../../runtime/event/record.ts";
import type { MemoryLedger } from "../../../../runtime/index.ts";
import { fits } from "../../../../runtime/schema.ts";
import { found } from "../../../runtime/stage.ts";
import { teamOf } from "../team.ts";
import { of } from "./scene.ts";

const names = ["laptop", "phone", "tablet"];
const usual = { lease: 600, quorum: 3, tries: 3 };
const uncontended = { ...usual, tries: 4, uncontended: true };

/** The lock terms of each resharing. */
function locksIn(ledger: MemoryLedger): readonly object[] {
  return ledger
    .sessions()
    .flatMap((session) => ledger.events({ session, step: openedStep }).slice(0, 1))
    .map(readRecord)
    .map((record) => record.kind === "opened" && record.session.params)
    .flatMap((params) => (fits(protectedParams, params) ? [params.lock] : []));
}

it("the voters do not wait if no other device has a plan open", async () => {
  const { members, until } = await teamOf(names);
  const laptop = found(members[0]);
  await until(laptop.account.makeKey("dkd", of(2, "laptop", "phone")));
  await until(laptop.account.reshare("dkd", of(2, ...names)));
  expect(locksIn(laptop.ledger)).toEqual([uncontended]);
});

it("the voters wait while another device has a plan open", async () => {
  const { members, until } = await teamOf(names);
  const [laptop, phone] = [found(members[0]), found(members[1])];
  for (const keyset of ["dkd", "sig"]) await until(laptop.account.makeKey(keyset, of(2, ...names)));
  const all = of(3, ...names);
  await until(Promise.all([laptop.account.reshare("dkd", all), phone.account.reshare("sig", all)]));
  expect(locksIn(laptop.ledger)[0]).toEqual(usual);
  expect(laptop.account.constitution.keys).toMatchObject([{ threshold: 3 }, { threshold: 3 }]);
});
