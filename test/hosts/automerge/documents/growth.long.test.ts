/** The work for one document does not depend on the number of others. */
import { afterEach, expect, it, vi } from "vitest";
import { MESSAGES_PER_TURN } from "../../../../hosts/automerge/documents/paced-port.ts";
import { requireHome } from "../../../../hosts/automerge/documents/require-home.ts";
import { PartHistory } from "../../../../hosts/device/documents/history.ts";
import { pair, reopen } from "./apps.ts";

const MANY = MESSAGES_PER_TURN + 20;

afterEach(() => void vi.restoreAllMocks());

it("an edit visits no other document on either device", async () => {
  const { world, laptop, phone } = await pair();
  const others = Array.from({ length: 10 }, (_, at) => laptop.repo.create({ at }).url);
  const url = await laptop.create({ a: 1 });
  for (const one of [url, ...others]) await phone.find(one);
  await world.pass(10);
  const spies = [
    vi.spyOn(PartHistory.prototype, "hasUnsent", "get"),
    vi.spyOn(PartHistory.prototype, "isRemoved", "get"),
    vi.spyOn(PartHistory.prototype, "totalSize", "get"),
    vi.spyOn(PartHistory.prototype, "dueSnapshot"),
  ];
  const [handle, sent] = [await laptop.find(url), vi.spyOn(laptop.network, "send")];
  handle.change((doc) => void (doc.a = 2));
  // The Repo sends on a real timer, and `flush` would look at every document.
  await vi.waitUntil(() => sent.mock.calls.length > 0, { timeout: 30_000 });
  await world.pass(10);
  expect(await phone.read(url)).toEqual({ a: 2 });
  expect(new Set(spies.flatMap(({ mock }): unknown[] => mock.contexts)).size).toBe(2);
});

it("a burst of documents is taken whole by flush, and found with one message each", async () => {
  const { world, laptop } = await pair();
  await laptop.flush();
  // A busy turn outlasts the fixed wait for a Repo's changes.
  const { clock } = requireHome(world.home("laptop"), "the test");
  const schedule = clock.at.bind(clock);
  const slowTurns = vi
    .spyOn(clock, "at")
    .mockImplementation((epoch, callback, order) =>
      schedule(epoch + Math.ceil(1000 / (clock.epochMs ?? 1000)), callback, order),
    );
  const answers = vi.fn<() => void>();
  laptop.network.on("message", answers);
  const notes = Array.from({ length: MANY }, (_, at) => ({ at }));
  const urls = notes.map((note) => laptop.repo.create(note).url);
  await new Promise((resolve) => setImmediate(resolve));
  expect(answers).toHaveBeenCalledTimes(MESSAGES_PER_TURN);
  slowTurns.mockRestore();
  // A cancelled flush takes the changes, and does not wait for the relay.
  await world.run(laptop.network.flush({ signal: AbortSignal.abort() }).catch(() => undefined));
  expect(laptop.network.status().urls).toHaveLength(MANY);
  await world.close("laptop");
  await world.close("phone");
  const phone = await reopen(world, "phone");
  phone.network.on("message", answers.mockClear());
  const handles = await world.run(Promise.all(urls.map((url) => phone.repo.find(url))));
  await world.pass(10);
  expect(handles.map((handle) => handle.doc())).toEqual(notes);
  expect(answers).toHaveBeenCalledTimes(MANY);
  expect(world.errors).toEqual([]);
});
