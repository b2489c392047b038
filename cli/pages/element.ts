/**
 * Creates DOM elements for the receipt page. Strings are untrusted, so they are inserted as text,
 * with control characters such as bidirectional overrides replaced.
 */

type Child = Node | string;

/**
 * Creates an element with the given class names and children.
 * @param className space-separated class names
 */
export function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  className: string,
  ...children: readonly Child[]
): HTMLElementTagNameMap[Tag] {
  const made = document.createElement(tag);
  made.className = className;
  const control = /[^\P{C}]/gu;
  const shown = (child: Child): Child =>
    typeof child === "string" ? child.replaceAll(control, "\u{fffd}") : child;
  made.append(...children.map(shown));
  return made;
}
