/**
 * The first page of a story works, goes to a second page, and is restored by that page's Back. Both
 * post what they see.
 */
import { ask, connect } from "../../../../../hosts/client/index.ts";
import { createAccount } from "../../../../../hosts/device/index.ts";
import { stay } from "../../../../contracts/stay/generated/stay.protocol.ts";
import { openNotes, reasonOf } from "../notes.ts";

const query = new URLSearchParams(location.search);
const folder = "app";
/** The URL of the relay or of the server. */
const server = query.get("server") ?? "";
let posted: Promise<unknown> = Promise.resolve();

function report(value: unknown): Promise<unknown> {
  const post = () => fetch("/report", { method: "POST", body: JSON.stringify(value) });
  return (posted = posted.then(post));
}

/** Resolves when this page has come back from the back/forward cache. */
async function leaveAndReturn(): Promise<void> {
  // A navigation during the page's load would replace its history entry.
  while (document.readyState !== "complete") await new Promise((resolve) => setTimeout(resolve));
  await posted;
  await new Promise<void>((resolve) => {
    addEventListener("pageshow", ({ persisted }) => persisted && resolve());
    sessionStorage["hasLeft"] = true;
    location.href = `${location.href}&second`;
  });
}

/** A cached page loses its sockets, so it may be told that it is disconnected. */
function onError(error: unknown): void {
  if (reasonOf(error) !== "Disconnected") void report({ error: reasonOf(error) });
}

async function firstDevice() {
  await createAccount({ folder }, "phone", server);
  let onTakeOver = (): void => undefined;
  const takenOver = new Promise<void>((resolve) => (onTakeOver = resolve));
  const notes = await openNotes({ folder, onError, onTakeOver });
  await notes.write("first");
  await leaveAndReturn();
  await report({
    saving: await notes.write("after Back").then(
      () => "saved",
      () => "refused",
    ),
  });
  return { notes, takenOver };
}

function buy() {
  const Charge = {
    run: () => (void report("charged"), 1),
    undo: () => void report("refunded"),
  };
  return connect(stay, {
    url: server,
    role: "platform",
    folder,
    onError,
    actions: { platform: { Charge, Payout: ask } },
  });
}

/** Waits for an open prompt of the run. */
async function promptOf(run: ReturnType<typeof buy>) {
  for await (const prompt of run.prompts()) return prompt;
  throw await run.result.catch((error: unknown) => error);
}

async function firstClient(): Promise<void> {
  const run = buy();
  await promptOf(run);
  await leaveAndReturn();
  for await (const prompt of run.prompts()) await prompt.answer(2).catch(() => undefined);
  await report({ first: await run.result.catch(reasonOf) });
}

const stories = {
  "device, opened meanwhile": [
    async () => {
      await (
        await firstDevice()
      ).takenOver;
      const notes = await openNotes({ folder, onError, ifOpen: "wait" });
      await report((await notes.texts()).toSorted());
    },
    async () => (await openNotes({ folder, onError })).write("second"),
  ],
  "device, left alone": [
    async () => {
      const { notes } = await firstDevice();
      await report(
        (await navigator.locks.query()).held
          ?.map(({ name }) => String(name))
          .toSorted((a, b) => a.localeCompare(b)),
      );
      await notes.home.close();
      await report((await (await openNotes({ folder, onError })).texts()).toSorted());
    },
    async () => undefined,
  ],
  "client, left alone": [firstClient, async () => undefined],
  "client, opened meanwhile": [firstClient, () => promptOf(buy())],
  "client, finished meanwhile": [
    firstClient,
    async () => {
      const run = buy();
      await (await promptOf(run)).answer(3);
      await report({ second: await run.result });
    },
  ],
} as const;

export type Story = keyof typeof stories;

async function play(): Promise<void> {
  const [first, second] = new Map(Object.entries(stories)).get(query.get("story") ?? "") ?? [];
  if (query.has("second")) {
    await second?.();
    await posted;
    return history.back();
  }
  if ("hasLeft" in sessionStorage) throw new Error("the page was loaded again, and not restored");
  await first?.();
  await report("end");
}

addEventListener("unhandledrejection", ({ reason }) => onError(reason));
play().catch((error: unknown) => report(String(error)).then(() => report("end")));
