/** Run-time lock guards: for computed params, and for scripts generated before the lock rules. */
import { expect, it } from "vitest";
import { choreography, type } from "../../../dsl/index.ts";
import { giveLock, takeLock } from "../../../protocols/index.ts";
import type { VotingDevice } from "../../../protocols/index.ts";
import { found } from "../stage.ts";
import { abv, all, play, said } from "./play.ts";

const head = { ...abv, device: type<VotingDevice>(), rerun: true } as const;
const participants = { v: ["a", "b", "x"] };
const roles = { holder: "a", voter: "v" } as const;
const terms = { operation: "door", lease: 50, quorum: 3, tries: 2 };
const take = { lock: "m", choreography: takeLock, roles, params: () => terms } as const;
const params = ({ Lock }: { readonly Lock: { readonly token: number } }) => ({
  operation: "door",
  token: Lock.token,
});
const give = { lock: "m", choreography: giveLock, roles, params } as const;
const locked = choreography("locked", { ...head, session: "Lock . Free . Done" }).acquire(
  "Lock",
  take,
);
const done = { by: "a", ...said } as const;

it.each([
  ["operation", { operation: "dor" }],
  ["token", { token: 7 }],
])("refuses to release another %s", async (field, wrong) => {
  const program = locked
    .release("Free", { ...give, params: (known) => ({ ...params(known), ...wrong }) })
    .broadcast("Done", done)
    .returns("Done");
  const { ends, blamed, written } = await play(program, { participants });
  expect(ends[0]?.error?.what).toContain(`names a different ${field} than the acquire`);
  expect([blamed, written("Release"), written("Done")]).toEqual([[], [], []]);
});

it("refuses a release by another holder", async () => {
  const program = choreography("other", { ...head, session: "Lock . Go . Free" })
    .call("Lock", { choreography: takeLock, roles, params: () => terms })
    .broadcast("Go", done)
    .call("Free", {
      choreography: giveLock,
      roles: { ...roles, holder: "b" },
      params: () => ({ operation: "door", token: 1 }),
    })
    .returns("nothing");
  const { ends, written } = await play(program, { participants });
  expect(ends.find(({ role }) => role === "b")?.error?.what).toContain("different holder");
  expect(written("Release")).toEqual([]);
});

it("releases with a bystander waiting", async () => {
  const program = locked.release("Free", give).broadcast("Done", done).returns("Done");
  const { codes, world } = await play(program, { participants });
  expect(codes).toEqual(all(5, "ok"));
  expect(world.device("b").ledger.state.lock("door")?.isReleased).toBe(true);
});

const early = choreography("early", { ...head, session: "Lock . Work . Free" })
  .acquire("Lock", take)
  .broadcast("Work", { by: "b", ...said })
  .release("Free", give)
  .returns("Work");

it("makes a role outside the acquire wait for the lock", async () => {
  const { codes, written } = await play(early, { participants });
  expect(codes).toEqual(all(5, "ok"));
  expect(found(written("Work")[0]).epoch).toBe(found(written("Hold")[0]).epoch);
});

it("keeps it from acting if the lock is not granted", async () => {
  const { codes, written } = await play(early, {
    participants,
    faults: (world) => world.crash("x"),
  });
  expect([codes, written("Work")]).toEqual([all(4, "Aborted"), []]);
});
