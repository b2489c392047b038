/**
 * The script of the offline page that verifies receipts. Files dropped on the page never leave the
 * browser.
 */
import { decodeText } from "../../codegen/files/decode-text.ts";
import { ProtocolError } from "aura-choreography/dsl";
import { upgradeReceipt } from "aura-choreography/runtime";
import { element } from "./element.ts";
import { renderReceipt } from "./shown-receipt.ts";

const picker = element("input", "");
picker.type = "file";
picker.accept = ".json";
const result = element("section", "result");
result.ariaLive = "polite";

document.title = "Verify a receipt";
document.body.append(
  element("h1", "", "Verify a receipt"),
  element(
    "label",
    "drop",
    element("b", "", "Drop a receipt here"),
    element(
      "span",
      "",
      "or click to choose one. Nothing is uploaded: this page has no network access.",
    ),
    picker,
  ),
  result,
);

picker.addEventListener("change", () => void verifyFile(picker.files));
document.addEventListener("dragover", (event) => event.preventDefault());
document.addEventListener("drop", (event) => {
  event.preventDefault();
  void verifyFile(event.dataTransfer?.files);
});

async function verifyFile(files: FileList | null | undefined): Promise<void> {
  const file = files?.[0];
  if (file === undefined) return;
  const text = decodeText(new Uint8Array(await file.arrayBuffer()));
  // Reset the input, so that choosing the same file again fires another change event.
  picker.value = "";
  result.replaceChildren(...verdictOn(text));
}

function verdictOn(text: string): readonly Node[] {
  try {
    return renderReceipt(upgradeReceipt(text));
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    return [
      element("h2", "verdict bad", "Invalid receipt"),
      element("p", "", `${error.what.replace(/^invalid receipt: /, "Reason: ")}.`),
      element("p", "quiet", `${error.todo}.`),
    ];
  }
}
