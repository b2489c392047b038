/** A device of an account, or its relay, as a process of its own, which a test starts, and kills whenever it likes. */
import { Home, createAccount, joinAccount } from "../../../../hosts/device/index.ts";
import { startRelay } from "../../../../hosts/relay/server.ts";
import { ProtocolError, accepted } from "../../../../dsl/index.ts";
import { wallClock } from "../../../../runtime/index.ts";
import { help } from "./chores.ts";
import type { Beginning, News, Order } from "./messages.ts";
import { dieAt } from "./mortal.ts";
import { Worker } from "./worker.ts";

/** So that a device is back before the others have lost their patience. */
const EPOCH_MS = 1000;

const { id, folder, entrance, diesAt }: Beginning = JSON.parse(process.argv[2] ?? "");
const tell = (news: News): void => void process.send?.(news);
process.on("disconnect", () => process.exit());
if (diesAt !== undefined) dieAt(diesAt);
await (id === "relay" ? relay() : device());

async function relay(): Promise<void> {
  const port = Number(entrance ?? 0);
  const { url } = await startRelay({ host: "127.0.0.1", port, folder });
  tell({ kind: "code", code: url });
}

async function device(): Promise<void> {
  const time = wallClock({ epochMs: EPOCH_MS });
  if (entrance?.startsWith("ws:") === true) await createAccount({ folder }, id, entrance);
  else if (entrance !== undefined) await joinAccount({ folder }, id, entrance, time);
  const home = await Home.open({
    folder,
    time,
    policy: { change: () => true, derive: () => accepted, reshare: () => accepted },
    onError: (error) => {
      if (!(error instanceof ProtocolError))
        tell({ kind: "fault", what: `onError: ${String(error)}` });
    },
  });
  home.account.agent.ledger.subscribe(({ author, hash }) => {
    if (author !== id) tell({ kind: "seen", author, hash });
  });
  const chores = { home, folder, tell };
  help(chores);
  const worker = new Worker(chores);
  process.on("message", (order: Order) => void worker.obey(order));
  tell({ kind: "on" });
}
