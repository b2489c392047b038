/** When a resharing asks the voters not to wait for rivals. */
import { expect, it } from "vitest";
import { protectedParams } from "../../../../protocols/resharing/context.ts";
import { signEvent } from "../../../../runtime/event/envelope.ts";
import { openedStep, readRecord } from "../../../../runtime/event/record.ts";
import { FORMAT_SESSION } from "../../../../runtime/format.ts";
import type { Device, MemoryLedger, SignedEvent } from "../../../../runtime/index.ts";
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

/** Writes the advertisement of version 0.2. */
function advertiseAsReleased({ id, signing }: Device, ledger: MemoryLedger): void {
  const body = {
    version: 1,
    account: ledger.account,
    session: FORMAT_SESSION,
    step: "SupportFormat",
    iteration: 2,
    author: id,
    nonce: ledger.nextNonce(id, FORMAT_SESSION),
    previous: found(ledger.ends(id)[0]),
    parents: [],
    epoch: 0,
    type: "SupportFormat",
    payload: {},
    authorization: { kind: "device" },
  } as const;
  ledger.append(signEvent(body, signing.secretKey).bytes);
}

it.each([
  ["this version", 0, false, uncontended],
  ["version 0.2", 10_000, true, usual],
  ["an unknown version", 10_000, false, usual],
])("with a device of %s", async (_, delay, isReleased, terms) => {
  const isOwnFormat = ({ author, step }: SignedEvent): boolean =>
    author === "tablet" && step === "SupportFormat.computed";
  const { members, until } = await teamOf(names, undefined, {
    delay: (event) => (isOwnFormat(event) ? delay : 0),
  });
  const [laptop, tablet] = [found(members[0]), found(members[2])];
  if (isReleased) advertiseAsReleased(tablet.device, tablet.ledger);
  await until(laptop.account.makeKey("dkd", of(2, "laptop", "phone")));
  await until(laptop.account.reshare("dkd", of(2, ...names)));
  expect(locksIn(laptop.ledger)).toEqual([terms]);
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
