/** Node says at each start that its SQLite is new. Everything else that it warns of is still printed. Call it before SQLite is loaded. */
export function muteSqliteWarning(): void {
  const { emitWarning } = process;
  process.emitWarning = (...given: unknown[]) => {
    if (!String(given[0]).startsWith('SQLite is an experimental')) Reflect.apply(emitWarning, process, given);
  };
}
