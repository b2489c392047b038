/** Takes a generator's items as they come, and keeps them until they are read. */
export async function* readAhead<Item>(
  source: AsyncGenerator<Item, void>,
): AsyncGenerator<Item, void> {
  const unread: Promise<IteratorResult<Item, void>>[] = [];
  const pull = (): void => {
    const next = source.next();
    unread.push(next);
    // The reader gets a rejection when it comes to this item.
    next.then(({ done }) => done === true || pull()).catch(() => undefined);
  };
  pull();
  try {
    for (let next = await unread.shift(); next?.done === false; next = await unread.shift())
      yield next.value;
  } finally {
    void source.return();
  }
}
