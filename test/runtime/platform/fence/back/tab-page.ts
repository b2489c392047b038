/**
 * The first page of a story works, goes to a second page, and is restored by that page's Back. Both
 * post what they see.
 */
import { ask, connect } from "../../../../../hosts/client/index.ts";
import { createAccount, hasAccount, joinAccount } from "../../../../../hosts/device/index.ts";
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

/** Leaves the page just after the start of its next transaction in this mode. */
function leaveDuring<Result>(mode: IDBTransactionMode, start: () => Promise<Result>) {
  const transaction = Reflect.get(IDBDatabase.prototype, "transaction");
  IDBDatabase.prototype.transaction = function (this: IDBDatabase, ...args) {
    const begun = transaction.apply(this, args);
    if (begun.mode !== mode) return begun;
    IDBDatabase.prototype.transaction = transaction;
    const store = begun.objectStore("parts");
    const keepBusy = (): void => store.count().addEventListener("success", keepBusy);
    keepBusy();
    void leaveAndReturn();
    return begun;
  };
  return start();
}

async function saveWhileLeaving(): Promise<void> {
  await createAccount({ folder }, "phone", server);
  const notes = await openNotes({ folder, onError, onTakeOver: () => undefined });
  await report(
    await leaveDuring("readwrite", () => notes.write("last")).then(() => "saved", reasonOf),
  );
}

const writeSecond = async (): Promise<void> =>
  (await openNotes({ folder, onError })).write("second");

async function finishOrder(): Promise<void> {
  const run = buy();
  await (await promptOf(run)).answer(3);
  await report({ second: await run.result });
}

const stories = {
  "saving, read meanwhile": [saveWhileLeaving, async () => report(await hasAccount({ folder }))],
  "saving, opened meanwhile": [saveWhileLeaving, writeSecond],
  "reading, created meanwhile": [
    async () => report(await leaveDuring("readonly", () => hasAccount({ folder }))),
    () => createAccount({ folder }, "phone", server),
  ],
  "closing on pagehide": [
    async () => {
      await createAccount({ folder }, "phone", server);
      const { home } = await openNotes({ folder, onError });
      addEventListener("pagehide", () => void home.close());
      await leaveAndReturn();
    },
    () => writeSecond().then(() => report("opened")),
  ],
  "device, mistyped meanwhile": [
    async () => {
      await createAccount({ folder, passphrase: "right" }, "phone", server);
      const notes = await openNotes({ folder, onError, passphrase: "right" });
      sessionStorage["code"] = (await notes.home.invite()).code;
      await leaveAndReturn();
      await report(await notes.write("after Back").then(() => "saved", reasonOf));
    },
    async () => {
      for (const more of [{}, { passphrase: "typo" }, { ifOpen: "wait" } as const])
        await report(await openNotes({ folder, onError, ...more }).catch(reasonOf));
      const listening = { passphrase: "right", listen: { host: "127.0.0.1", port: 0 } };
      await report(await openNotes({ folder, onError, ...listening }).catch(reasonOf));
      await report(await createAccount({ folder }, "phone").catch(reasonOf));
      for (const passphrase of ["typo", "right"]) {
        const joining = joinAccount(
          { folder, passphrase },
          "tablet",
          String(sessionStorage["code"]),
        );
        await report(await joining.catch(reasonOf));
      }
    },
  ],
  "connecting, finished meanwhile": [
    async () => report(await leaveDuring("readonly", () => buy().result).catch(reasonOf)),
    finishOrder,
  ],
  "device, opened meanwhile": [
    async () => {
      await (
        await firstDevice()
      ).takenOver;
      const notes = await openNotes({ folder, onError, ifOpen: "wait" });
      await report((await notes.texts()).toSorted());
    },
    writeSecond,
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
  "client, finished meanwhile": [firstClient, finishOrder],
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
