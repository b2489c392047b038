/**
 * Renders a receipt, the signed transcript of a session, as DOM nodes for the page that verifies
 * receipts. Its signatures have already been checked.
 */
import type { Receipt, ReceiptEvent, ReceiptFault } from "aura-choreography/runtime";
import { valueInWords } from "../../runtime/receipt/words.ts";
import { counted } from "../../runtime/event/show.ts";
import { dateOf, inIteration, isUnqualified, verdictOf } from "../output/displayed-receipt.ts";
import type { DisplayedReceipt } from "../output/displayed-receipt.ts";
import { callInWords, callOf, ownStep } from "../output/receipt-calls.ts";
import { serverSignatures } from "../output/served-parties.ts";
import { element } from "./element.ts";

/** @param isExpanded whether the events are shown at first, or only the verdict and its subject */
export function renderReceipt(receipt: DisplayedReceipt, isExpanded: boolean): readonly Node[] {
  const { protocol, session, digest, params, participants, events, faults, members } = receipt;
  const colours = new Map(members.map(({ id }, at) => [id, `device-${at % 6}`]));
  const name = (id: string): Node => element("b", `device ${colours.get(id) ?? ""}`, id);
  const roles = Object.entries(participants).map(([role, players]) =>
    element("li", "", `${role}: `, ...spaced([players].flat().map(name))),
  );
  const signers = serverSignatures(participants).map((text) => element("li", "", text));
  const details = element(
    "details",
    "",
    element("summary", "", `${counted(events.length, "signed event")}, and the assumptions`),
    ...renderCalls(receipt),
    element("h3", "", "Events in causal order"),
    element(
      "ol",
      "events",
      ...events.map((event, at) => renderEvent(event, at + 1, name, receipt)),
    ),
    ...assumptions(receipt),
  );
  details.open = isExpanded;
  return [
    verdict(receipt),
    ...receipt.doubts.map((doubt) => element("p", "warning", `But ${doubt}.`)),
    element("h3", "", `${protocol}, ${outcomeText(receipt)}`),
    element("ul", "roles", ...roles, ...signers, element("li", "quiet", `parameters: ${params}`)),
    element(
      "ul",
      "keys quiet",
      element("li", "", `session ${session}`),
      element("li", "", `digest ${digest}`),
      element("li", "", `account ${receipt.account}`),
    ),
    element(
      "p",
      "quiet",
      "Anybody can make an account with these names: check that its id is the one you expect.",
    ),
    ...(faults.length > 0 ? [element("h3", "", "Who is at fault")] : []),
    ...faults.map((fault) => renderFault(fault, name)),
    details,
  ];
}

/** `unproved` lists the signers whose keys the account's membership history does not prove. */
function verdict(receipt: Receipt): Node {
  if (receipt.unproved.length > 0) return element("h2", "verdict bad", "Unverified signers");
  return element(
    "h2",
    `verdict ${isUnqualified(receipt) ? "good" : "warning"}`,
    verdictOf(receipt),
  );
}

function outcomeText({ outcome }: Receipt): string {
  if (outcome.status === "open") return "still open";
  const by = outcome.by.join(" and ");
  return outcome.status === "completed"
    ? `completed according to ${by}`
    : `aborted according to ${by}`;
}

function renderCalls({ calls }: Receipt): readonly Node[] {
  if (calls === undefined) return [];
  const items = calls.map((call) =>
    element(
      "li",
      "",
      callInWords(call),
      element("div", "quiet", call.params === valueInWords({}) ? "" : call.params),
    ),
  );
  return [element("h3", "", "Calls"), element("ol", "calls", ...items)];
}

type RenderDevice = (id: string) => Node;

function renderFault({ device, what, events, saidBy }: ReceiptFault, name: RenderDevice): Node {
  const where =
    events.length === 0 ? "" : ` See ${events.map((one) => `event ${one}`).join(" and ")}.`;
  const source =
    saidBy.length === 0
      ? "Proved: the device signed both events."
      : `Claimed by ${saidBy.join(" and ")}. Checking the claim requires the protocol.`;
  return element("p", "fault", name(device), ` ${what}. ${source}${where}`);
}

function renderEvent(
  event: ReceiptEvent,
  number: number,
  name: RenderDevice,
  receipt: DisplayedReceipt,
): Node {
  const { author, step, turn, says, after, epoch } = event;
  const call = callOf(receipt, event);
  const isEvidence = receipt.faults.some(({ events }) => events.includes(number));
  // Protocol steps start with a capital letter. Lower-case steps are runtime records, whose
  // description needs no label.
  const isRecord = /^[a-z]/.test(ownStep(event, call));
  const label = isRecord ? (call?.step ?? "") : inIteration(step, turn);
  const seen = after.length === 0 ? "had seen nothing" : `had seen ${after.join(", ")}`;
  const place = call === undefined ? "" : `in call ${event.call}, `;
  return element(
    "li",
    [isEvidence ? "evidence" : [], call === undefined ? [] : "called"].flat().join(" "),
    element("div", "", name(author), " ", element("span", "step", label)),
    element("div", "says", says),
    element("div", "quiet", `${place}${seen}; ${dateOf(epoch, receipt.epochMs)}`),
  );
}

/** Renders the assumptions behind the verdict, and the limits of what a receipt proves. */
function assumptions({ account, history, members }: Receipt): readonly Node[] {
  const paragraph = (text: string): Node => element("p", "", text);
  const changes = history.map(({ says, votedBy }) => {
    const votes = votedBy.length === 0 ? "" : ` (voted by ${votedBy.join(", ")})`;
    return element("li", "", says, element("span", "quiet", votes));
  });
  return [
    element("h3", "", "Assumptions"),
    paragraph(
      "Compare this account id with the one that aura ledger inspect prints on a device you trust:",
    ),
    element("p", "number", account.replaceAll(/(.{4})(?=.)/g, "$1 ")),
    paragraph(
      "The id is a hash of the account's first devices and their keys. Membership history:",
    ),
    element("ul", "", ...changes),
    element("ul", "keys", ...members.map(({ id, key }) => element("li", "", `${id} ${key}`))),
    element("h3", "", "What a receipt does not prove"),
    paragraph("Completeness: an event that no other event refers to can be omitted."),
    paragraph("Validity: a signed message may break the protocol's rules."),
    paragraph(
      "Time and identity: each device reports its own time, and anyone may have been using it.",
    ),
  ];
}

function spaced(nodes: readonly Node[]): readonly (Node | string)[] {
  return nodes.flatMap((node, at) => (at === 0 ? [node] : [" ", node]));
}
