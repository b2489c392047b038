/** Payments on a page: two of three devices have to approve. The choreography is that of example 25. */
import type { Home } from "../../../../hosts/device/index.ts";
import { ProtocolError } from "../../../../dsl/index.ts";
import type { SessionRun } from "../../../../runtime/index.ts";
import type { Person } from "../../../fixtures/protocols/approvals/approver.ts";
import type { Payment, ReleasePayment } from "../../../fixtures/protocols/approvals/events.ts";
import { approvals } from "../../../fixtures/protocols/approvals/generated/approvals.protocol.ts";
import { find } from "./find.ts";

/** Lets this tab's holder ask for payments, and answer what other tabs ask. */
export async function showPayments(home: Home): Promise<void> {
  const { id, account } = home;
  const { agent } = account;
  const form = find("#ask", HTMLFormElement);
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    const cents = Math.round(find("[name=euros]", HTMLInputElement).valueAsNumber * 100);
    const params = { to: find("[name=to]", HTMLInputElement).value, cents };
    const approver = home.constitution.devices.map((device) => device.id);
    const inputs = new Card(id, params);
    inputs.follow(
      agent.start(approvals, { params, participants: { clerk: id, approver }, inputs }),
    );
  });
  // Those of other tabs; and after a reload, those that this tab was at.
  for await (const invitation of agent.invitations(approvals)) {
    const inputs = new Card(invitation.from, invitation.session.params);
    inputs.follow(agent.join(invitation, { inputs }));
  }
}

/** One payment on the page: where its person is asked, and sees what has come of it. */
class Card implements Person {
  readonly #item: HTMLLIElement;
  readonly #menu: HTMLMenuElement;

  constructor(from: string, { to, cents }: Payment) {
    const { content } = find("#payment", HTMLTemplateElement);
    const copy = document.importNode(content, true);
    this.#item = find("li", HTMLLIElement, copy);
    this.#menu = find("menu", HTMLMenuElement, copy);
    const what = `${from} wants to pay ${(cents / 100).toFixed(2)} € to ${to}`;
    find(".what", HTMLElement, copy).textContent = what;
    find("#payments", HTMLElement).prepend(copy);
  }

  /** Waits for a click. The signal fires when no answer is wanted any more. */
  approves(_payment: Payment, signal: AbortSignal): Promise<boolean> {
    this.#menu.hidden = false;
    const hide = (): void => void (this.#menu.hidden = true);
    signal.addEventListener("abort", hide);
    return new Promise((resolve) => {
      for (const button of this.#menu.querySelectorAll("button")) {
        button.addEventListener("click", () => {
          hide();
          resolve(button.value === "yes");
        });
      }
    });
  }

  follow({ result }: SessionRun<ReleasePayment>): void {
    result.then(
      ({ approvedBy }) => this.#end("paid", `Paid: ${approvedBy.join(" and ")} approved`),
      (error: unknown) =>
        this.#end(
          "refused",
          `Not paid: ${error instanceof ProtocolError ? error.what : String(error)}`,
        ),
    );
  }

  #end(look: string, state: string): void {
    this.#item.className = look;
    this.#menu.hidden = true;
    find(".state", HTMLElement, this.#item).textContent = state;
  }
}
