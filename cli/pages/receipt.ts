/**
 * The script of the offline page that verifies receipts. Files dropped on the page never leave the
 * browser.
 */
import { decodeText } from "../../codegen/files/decode-text.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { displayedReceipt } from "../output/displayed-receipt.ts";
import { element } from "./element.ts";
import { renderReceipt } from "./shown-receipt.ts";

const picker = element("input", "");
picker.type = "file";
picker.multiple = true;
picker.accept = ".json";
const result = element("section", "result");
result.ariaLive = "polite";

document.title = "Verify a receipt";
document.body.append(
  element("h1", "", "Verify a receipt"),
  element(
    "label",
    "drop",
    element("b", "", "Drop receipts here"),
    element(
      "span",
      "",
      "or click to choose them. Nothing is uploaded: this page has no network access.",
    ),
    picker,
  ),
  result,
);

picker.addEventListener("change", () => verifyFiles(picker.files));
document.addEventListener("dragover", (event) => event.preventDefault());
document.addEventListener("drop", (event) => {
  event.preventDefault();
  verifyFiles(event.dataTransfer?.files);
});

/** Replaces every earlier verdict at once, so that none can be taken for that of a new file. */
function verifyFiles(list: FileList | null | undefined): void {
  const files = [...(list ?? [])];
  // Reset the input, so that choosing the same file again fires another change event.
  picker.value = "";
  result.replaceChildren();
  for (const file of files) {
    const checking = element("p", "quiet", "Checking…");
    result.append(element("article", "", element("p", "file", file.name), checking));
    void verdictOn(file, files.length === 1).then((nodes) => checking.replaceWith(...nodes));
  }
}

async function verdictOn(file: File, isExpanded: boolean): Promise<readonly Node[]> {
  try {
    const text = decodeText(new Uint8Array(await file.arrayBuffer()));
    return renderReceipt(displayedReceipt(text), isExpanded);
  } catch (error) {
    if (!(error instanceof ProtocolError))
      return refusal("bad", "Not checked", String(error), "Choose the receipt's file again");
    if (error.code === "Outdated")
      return refusal(
        "warning",
        "Receipt too new for this page",
        error.what,
        "Upgrade aura-choreography, and write a new page with aura receipt --page",
      );
    return refusal(
      "bad",
      "Invalid receipt",
      error.what.replace(/^invalid receipt: /, ""),
      error.todo,
    );
  }
}

function refusal(
  kind: "bad" | "warning",
  verdict: string,
  reason: string,
  todo: string,
): readonly Node[] {
  return [
    element("h2", `verdict ${kind}`, verdict),
    element("p", "", `Reason: ${reason.replace(/\.$/, "")}.`),
    element("p", "quiet", `${todo}.`),
  ];
}
