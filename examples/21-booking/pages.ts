/** Plain HTML forms, without a script. `html` escapes every value. */
import { html } from "hono/html";
import type { Status } from "./bookings.ts";
import { PEOPLE } from "./demo.ts";
import type { Visit } from "./demo.ts";

type Html = ReturnType<typeof html>;
type Session = Status["session"];
type Entry = Status["history"][number];

const DAY = new Intl.DateTimeFormat("en", { dateStyle: "medium", timeZone: "UTC" });

export function homePage(
  visit: Visit,
  sessions: readonly Session[],
  id: string,
  problem?: string,
): Html {
  const role = PEOPLE[visit.user];
  const day = (days: number): string =>
    new Date(visit.today.getTime() + days * 86_400_000).toISOString().slice(0, 10);
  const request = html`<form method="post" action="/bookings/${id}/start">
    <label>Check-in <input type="date" name="from" value="${day(10)}" /></label>
    <label>Check-out <input type="date" name="to" value="${day(13)}" /></label>
    <button>Request the cabin</button>
  </form>`;
  const rows = sessions.map(
    (session) =>
      html`<article>
        ${role === "operator" ? nights(session) : html`<a href="/bookings/${session.id}">${nights(session)}</a>`}
        <b>${stateOf(session)}</b>
        ${role === "operator" && session.endedAt === undefined && handOver(session)}
      </article>`,
  );
  return page(
    visit,
    problem,
    html`${role === "guest" && request}
      <section aria-label="Bookings">
        <h2>Bookings</h2>
        ${rows.length > 0 ? rows : html`<small>None yet.</small>`}
      </section>`,
  );
}

export function statusPage(
  visit: Visit,
  { session, history, prompts }: Status,
  problem?: string,
): Html {
  const isDue =
    PEOPLE[visit.user] === "guest" && session.waiting.some(({ step }) => step === "Paid");
  const lines = history.flatMap((entry) => {
    const text = sentenceOf(entry);
    return text === undefined
      ? []
      : html`<li>
          <small>${DAY.format(entry.at)}</small>
          ${entry.status === "uncounted" || entry.status === "discarded" ? html`<s>${text}</s>` : text}
        </li>`;
  });
  return page(
    visit,
    problem,
    html`<article>
        <h2>${nights(session)}</h2>
        <b>${stateOf(session)}</b>
      </article>
      ${isDue && html`<form method="post" action="/demo/pay/${session.id}"><button>Pay at the bank</button></form>`}
      ${prompts.map(task)}
      <section aria-label="History">
        <h2>History</h2>
        <ol>
          ${lines}
        </ol>
      </section>`,
  );
}

function sentenceOf(entry: Entry): string | undefined {
  const { user = "" } = entry;
  switch (entry.step) {
    case "Offer":
      return `${user} offered €${entry.value.euros}`;
    case "Counter":
      return `${user} asked for €${entry.value.euros}`;
    case "Accept":
      return `${user} accepted`;
    case "Decline":
      return `${user} declined`;
    case "Paid":
      return "The bank confirmed the payment";
    case "Cancel":
      return `${user} cancelled: ${entry.value.text}`;
    case "Arrived":
      return "The stay began";
    case "Complaint":
      return `${user} complained: ${entry.value.text}`;
    case "Ruling":
      return `${user} ruled on a refund of €${entry.value.euros}`;
    case "Refund":
      return entry.value.euros === 0 ? undefined : `€${entry.value.euros} went back to the guest`;
    case "Payout":
      return `€${entry.value.euros} went to the host`;
    default:
      return undefined;
  }
}

const STATES: Readonly<Record<string, string>> = {
  Offer: "Waiting for an offer",
  "Accept | Counter | Decline": "Waiting for the host",
  Paid: "Waiting for the payment",
  Cancel: "Confirmed",
  Stay: "Staying",
  Complaint: "Checked out",
  Ruling: "In review",
  // The guest and the host are not told of the ruling. They wait for the refund.
  Refund: "In review",
};

function stateOf({ result, error, stalled, blocked, waiting }: Session): string {
  if (result) return "Settled";
  if (error?.reason === "AbortStep") return error.detail === "declined" ? "Declined" : "Cancelled";
  if (error) return error.code === "Timeout" ? "Expired" : "Failed";
  const [, state = "Processing"] =
    Object.entries(STATES).find(([step]) => waiting.some((wait) => wait.step === step)) ?? [];
  return (stalled ?? blocked) ? "Delayed" : state;
}

/** The form for each step: its button's caption, and the name and caption of its field. */
const FORMS: Readonly<Record<string, readonly [button: string, field?: string, caption?: string]>> =
  {
    Offer: ["Make the offer", "euros", "Your offer in euros"],
    Accept: ["Accept"],
    Counter: ["Ask for more", "euros", "Your price in euros"],
    Decline: ["Decline"],
    Cancel: ["Cancel the booking", "text", "Reason for cancelling"],
    Complaint: ["Complain", "text", "What was wrong"],
    Ruling: ["Rule", "euros", "Refund in euros"],
  };

function task({ id, step, branches, promptId, deadline }: Status["prompts"][number]): Html {
  const forms = (branches ?? [step]).map((each) => {
    const [button = each, field, caption] = FORMS[each] ?? [];
    return html`<form method="post" action="/bookings/${id}">
      <input type="hidden" name="promptId" value="${promptId}" />
      ${field !== undefined && html`<label>${caption} <input name="${field}" /></label>`}
      <button name="step" value="${each}">${button}</button>
    </form>`;
  });
  return html`<article>
    <small
      >${deadline === undefined ? "Free of charge until check-in" : `Answer by ${DAY.format(deadline)}`}</small
    >
    ${forms}
  </article>`;
}

function handOver({ id, users: { agent } }: Session): Html {
  const deputy = agent === "Ada" ? "Ben" : "Ada";
  return html`<form method="post" action="/bookings/${id}/reassign">
    <input type="hidden" name="from" value="${agent}" />
    <button name="to" value="${deputy}">Hand over from ${agent} to ${deputy}</button>
  </form>`;
}

function nights({ params }: Session): string {
  return DAY.formatRange(params.checkIn, params.checkOut);
}

function page({ user, today }: Visit, problem: string | undefined, content: Html): Html {
  const people = Object.entries(PEOPLE).map(
    ([name, role]) =>
      html`<button formaction="/demo/user/${name}" aria-pressed="${String(name === user)}">
        ${name}, ${role}
      </button>`,
  );
  return html`<!doctype html>
    <html lang="en">
      <meta name="viewport" content="width=device-width" />
      <title>Cabin booking</title>
      <link rel="stylesheet" href="/style.css" />
      <nav aria-label="Demo">
        <form method="post">${people}</form>
        <form method="post">
          ${DAY.format(today)}
          <button formaction="/demo/skip/1">Next day</button>
          <button formaction="/demo/skip/7">Next week</button>
        </form>
      </nav>
      <main>
        <h1><a href="/">Cabin booking</a></h1>
        ${problem !== undefined && html`<p role="alert">${problem}</p>`} ${content}
      </main>
    </html>`;
}
