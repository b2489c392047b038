/** Answers that do not fit their prompt. */
import { ask, connect } from "../../../hosts/client/index.ts";
import { form } from "../../contracts/people/generated/form.protocol.ts";

const visitor = { Draft: ask, Name: ask, Secret: ask };
const run = connect(form, { url: "", role: "visitor", actions: { visitor }, folder: "forms" });

for await (const prompt of run.prompts()) {
  if (prompt.step === "Nmae") continue; // mistake
  if (prompt.step === "Secret") await prompt.answer(7); // mistake
  if (prompt.step === "Draft") await prompt.answer({ notes: "" }); // mistake
  if (prompt.step === "Name") console.log(prompt.context.Secret); // mistake
  await prompt.answer("hush"); // mistake
}
connect(form, { url: "", role: "visitor", actions: { visitor: { ...visitor, Name: ask() } }, folder: "forms" }); // mistake
