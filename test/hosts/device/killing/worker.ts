/** Does chores until it is told to rest, and says what the device knows then. */
import { isOver } from "../../../../runtime/account/sessions.ts";
import { toHex } from "../../../../runtime/index.ts";
import { looseNonces, unsavedResults } from "./audit.ts";
import { choreFor, derive, endOf, found } from "./chores.ts";
import type { Chores } from "./chores.ts";
import type { Order, Report } from "./messages.ts";

export class Worker {
  readonly #chores: Chores;
  #isWorking = false;
  #isBusy = false;

  constructor(chores: Chores) {
    this.#chores = chores;
  }

  async obey(order: Order): Promise<void> {
    const { home } = this.#chores;
    if (order.order === "work") return this.#work(order.seed);
    if (order.order === "rest") this.#isWorking = false;
    if (order.order === "report") this.#chores.tell(this.#report());
    if (order.order === "invite") {
      const { code, joined, withdraw } = await home.invite();
      this.#chores.tell({ kind: "code", code });
      await joined;
      await withdraw();
    }
    if (order.order === "found" || order.order === "reshare") {
      const act = () => (order.order === "found" ? found(home) : home.account.reshare("dkd", {}));
      const end = await endOf(act, this.#chores.tell);
      this.#chores.tell(end === "done" ? { kind: "done" } : { kind: "fault", what: end });
    }
    if (order.order === "derive") {
      const end = await endOf(
        async () => this.#chores.tell({ kind: "key", key: await derive(home) }),
        this.#chores.tell,
      );
      if (end !== "done") this.#chores.tell({ kind: "fault", what: end });
    }
  }

  async #work(seed: number): Promise<void> {
    [this.#isWorking, this.#isBusy] = [true, true];
    let state = seed;
    const chance = (): number => {
      state = (state * 48_271) % 2_147_483_647;
      return state / 2_147_483_647;
    };
    while (this.#isWorking) {
      const [name, act] = choreFor(chance, this.#chores);
      this.#chores.tell({ kind: "chore", name, end: await endOf(act, this.#chores.tell) });
    }
    this.#isBusy = false;
  }

  #report(): Report {
    const { home, folder } = this.#chores;
    const { ledger } = home.account.agent;
    const sessions = ledger.state.sessions();
    const ended: Record<string, number> = {};
    for (const { protocol, status } of sessions)
      ended[`${protocol} ${status}`] = (ended[`${protocol} ${status}`] ?? 0) + 1;
    return {
      kind: "report",
      events: toHex(ledger.state.hash()),
      isAtRest: !this.#isBusy,
      open: sessions
        .filter((session) => !isOver(session))
        .map(({ id: session, protocol, status }) => `${protocol} ${session.slice(0, 8)} ${status}`),
      ended,
      unexplained: sessions.flatMap(({ id, status, reason = "" }) =>
        status === "Aborted" && reason === "" ? [id] : [],
      ),
      nonces: looseNonces(ledger, home.id, `${folder}/burnt`),
      unsaved: unsavedResults(ledger, home.id, `${folder}/results`),
    };
  }
}
