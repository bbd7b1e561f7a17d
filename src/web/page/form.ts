/** A form's values by name, trimmed. Empty fields are absent. */
export type Fields = Readonly<Record<string, string>>;

export const handleSubmit = (onFields: (fields: Fields) => void) => (event: SubmitEvent) => {
  event.preventDefault();
  const form = new FormData(event.target as HTMLFormElement);
  const entries = [...form].map(([name, value]) => [name, (value as string).trim()] as const);
  onFields(Object.fromEntries(entries.filter(([, value]) => value !== '')));
};
