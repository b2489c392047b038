/** Plain HTML forms, without a script. `html` escapes every value. */
import { html } from "hono/html";
import type { Overview } from "./claims.ts";
import type { Refusal } from "./refusal.ts";

type Task = Overview["inbox"][number];
type Claim = Overview["open"][number];
type Html = ReturnType<typeof html>;
export type Form = Readonly<Record<string, string>>;

/** A rejected form submission, kept so that the form can be shown again with its errors. */
export interface Attempt extends Refusal {
  readonly form: Form;
}

const EUROS = new Intl.NumberFormat("en", { style: "currency", currency: "EUR" });
const DATE = new Intl.DateTimeFormat("en", { dateStyle: "medium" });

export function loginPage(problem = ""): Html {
  return page(html`
    <h1>Expenses</h1>
    ${problem !== "" && html`<p role="alert">${problem}</p>`}
    <form method="post" action="/login">
      <label>Name <input name="name" autocomplete="username" /></label>
      <label>Password <input name="password" type="password" /></label>
      <button>Log in</button>
    </form>
    <small>Log in as Ann, her manager Mia, Mia's manager Max, or the director Dana.</small>
  `);
}

export function homePage(
  { user, inbox, open, ended }: Overview,
  nonce: string,
  attempt?: Attempt,
): Html {
  const draft = attempt?.form["nonce"] === undefined ? undefined : attempt;
  const tasks = inbox.map((each) => task(each, attempt));
  const others = open.filter(({ id }) => !inbox.some((each) => each.id === id));
  return page(html`
    <header>
      <h1>Expenses</h1>
      ${user}
      <form method="post" action="/logout"><button class="plain">Log out</button></form>
    </header>
    ${attempt && html`<p role="alert">${attempt.message}</p>`}
    ${section("Inbox", tasks, "Nothing waits for you.")}
    <section>
      <h2>New claim</h2>
      <form method="post" action="/claims">
        <input type="hidden" name="nonce" value="${nonce}" />
        ${field("Purpose", "purpose", draft)} ${field("Amount in euros", "euros", draft)}
        <button>Submit</button>
      </form>
    </section>
    ${section("In progress", others.map(row), "No claims are waiting for others.")}
    ${section("History", ended.map(row), "No claim has ended yet.")}
  `);
}

function task({ id, step, promptId, context, deadline }: Task, attempt?: Attempt): Html {
  const draft = attempt?.form["promptId"] === promptId ? attempt : undefined;
  const [yes, no] = step.split(" | ");
  const controls =
    no === undefined
      ? html`${field("Reason for rejecting", "reason", draft)} <button>Send</button>`
      : html`<button name="branch" value="${yes}">Approve</button>
          <button name="branch" value="${no}" class="plain">Reject</button>`;
  return html`<article>
    ${summary(context.params)}
    <small>${deadline !== undefined && `Answer by ${DATE.format(deadline)}`}</small>
    <form method="post" action="/answers">
      <input type="hidden" name="id" value="${id}" />
      <input type="hidden" name="step" value="${step}" />
      <input type="hidden" name="promptId" value="${promptId}" />
      ${controls}
    </form>
  </article>`;
}

function row(claim: Claim): Html {
  const tone = claim.endedAt && (claim.result?.isPaid === true ? "paid" : "unpaid");
  return html`<article>
    ${summary(claim.params)}
    <small
      >${DATE.format(claim.endedAt ?? claim.since)} ·
      <span class="${tone}">${statusOf(claim)}</span></small
    >
  </article>`;
}

function statusOf({ result, error, running, waiting }: Claim): string {
  if (result) return `${result.isPaid ? "Paid" : "Rejected"}: ${result.detail}`;
  if (error) return error.code === "Timeout" ? "Expired" : "Failed";
  const payout = running?.find(({ step }) => step === "Payout");
  if (payout) return `Paying, attempt ${payout.attempt}`;
  const awaited = new Set(waiting.flatMap(({ roles }) => roles));
  if (awaited.has("director")) return "Escalated to the director";
  if (awaited.has("manager")) return "Waiting for the manager";
  return awaited.has("provider") ? "Waiting for the bank" : "Processing";
}

function summary({ claimant, purpose, euros }: Claim["params"]): Html {
  return html`<span>${claimant}: ${purpose}</span> <b>${EUROS.format(euros)}</b>`;
}

/** Renders an input, with any issue that the contract's schema found in it. */
function field(caption: string, name: string, attempt?: Attempt): Html {
  const issue = attempt?.issues?.find(({ path }) => path[0] === name);
  return html`<label>
    ${caption}
    <input
      name="${name}"
      value="${attempt?.form[name]}"
      aria-invalid="${String(issue !== undefined)}"
    />
    ${issue && html`<small role="alert">${issue.message}</small>`}
  </label>`;
}

function section(title: string, items: readonly Html[], ifEmpty: string): Html {
  return html`<section aria-label="${title}">
    <h2>${title}</h2>
    ${items.length > 0 ? items : html`<small>${ifEmpty}</small>`}
  </section>`;
}

function page(content: Html): Html {
  return html`<!doctype html>
    <html lang="en">
      <meta name="viewport" content="width=device-width" />
      <title>Expenses</title>
      <link rel="stylesheet" href="/style.css" />
      <main>${content}</main>
    </html>`;
}
