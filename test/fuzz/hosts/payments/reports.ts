/** The law that the operator learns, once, of an outage that closed a prompt, and of what an ending leaves. */
import type { ProtocolError } from "../../../../dsl/errors/errors.ts";
import type { ListedSession } from "../../../../hosts/server/index.ts";
import type { Books, Life } from "./books.ts";

type SessionReport = NonNullable<ListedSession["reports"]>[number];

export class Reports {
  /** The steps whose prompts ran out in an outage. */
  readonly expired: string[] = [];
  readonly #books: Books;
  #told: readonly { readonly error: ProtocolError; readonly life: Life; readonly move: number }[] =
    [];

  constructor(books: Books) {
    this.#books = books;
  }

  /** Only a process that crashed before it could record the call may have told the same before. */
  tell(error: ProtocolError, life: Life): void {
    const others = this.#told.filter(
      (each) => each.life.crashedIn !== each.move || each.error.what !== error.what,
    );
    this.#told = [...others, { error, life, move: this.#books.move }];
  }

  /** @param listed the session's reports in `service.list` */
  violations(listed: readonly SessionReport[]): readonly string[] {
    const [inList, told] = [listed, this.#told.map(({ error }) => error)].map((all) =>
      all.map(({ reason }) => reason).join(),
    );
    const text = this.#told.map(({ error }) => error.what).join();
    const untold = listed.flatMap(keysIn).filter((key) => !text.includes(key));
    return [
      ...(inList === told ? [] : [`list has the reports [${inList}], and onError got [${told}]`]),
      ...untold.map((key) => `onError was not told of ${key}`),
      ...this.#outages(listed),
      ...this.#ending(listed),
    ];
  }

  #outages(listed: readonly SessionReport[]): readonly string[] {
    const named = listed.flatMap(({ expired }) => expired);
    const blamesRunning = this.#told.some(
      ({ error, life, move }) => error.reason === "Outage" && move > life.startedIn + 1,
    );
    return [
      ...[...new Set(this.expired)].flatMap((step) =>
        countOf(step, named) < countOf(step, this.expired)
          ? `${step} ran out in an outage, and no report says so`
          : [],
      ),
      ...(blamesRunning ? ["an outage is reported, although a server ran"] : []),
    ];
  }

  #ending(listed: readonly SessionReport[]): readonly string[] {
    const books = this.#books;
    const kept = [...books.payments.values()].filter((each) => books.isFinal(each));
    const keys = [...kept.map(({ key }) => key), ...(books.isPayoutFinal ? books.payoutKeys : [])];
    const reports = listed.filter(({ reason }) => reason === "AfterCommit");
    const [report] = reports;
    if (books.outcome !== "failed" || keys.length === 0)
      return report === undefined ? [] : ["an ending is reported that leaves nothing"];
    if (report === undefined) return [`${keys.join()} stay, and no report says so`];
    const named = keysIn(report);
    const isDue = books.payoutKeys.size === 0;
    const errs = report.notRun.includes("Payout")
      ? books.isPaidOut
      : isDue || !(books.isPaidOut || report.unfinished.includes("Payout"));
    return [
      ...(reports.length > 1 ? ["the ending is reported twice"] : []),
      ...(named.toSorted().join() === keys.toSorted().join()
        ? []
        : [`${keys.join()} stay, and the report has ${named.join()}`]),
      ...(errs ? ["the report errs about the payout"] : []),
    ];
  }
}

function keysIn({ effects }: SessionReport): readonly string[] {
  return effects.flatMap(({ keys }) => keys);
}

function countOf(step: string, steps: readonly string[]): number {
  return steps.filter((each) => each === step).length;
}
