import { useState } from 'preact/hooks';

/** A form's values by name, trimmed. Empty fields are absent. */
export type Fields = Readonly<Record<string, string>>;

export const handleSubmit = (onFields: (fields: Fields) => void) => (event: SubmitEvent) => {
  event.preventDefault();
  const form = new FormData(event.target as HTMLFormElement);
  const entries = [...form].map(([name, value]) => [name, (value as string).trim()] as const);
  onFields(Object.fromEntries(entries.filter(([, value]) => value !== '')));
};

export interface Edits<Values> {
  /** What the fields show: the person's changes, and otherwise the current values. */
  readonly values: Values;
  readonly changes: Partial<Values>;
  readonly edit: <Name extends keyof Values>(name: Name, value: Values[Name]) => void;
  readonly reset: () => void;
}

/** The state of a form for values that others may change while it is open. */
export function useEdits<Values extends object>(current: Values): Edits<Values> {
  const [changes, setChanges] = useState<Partial<Values>>({});
  return {
    values: { ...current, ...changes },
    changes,
    edit(name, value) {
      const { [name]: _, ...others } = changes;
      setChanges((value === current[name] ? others : { ...others, [name]: value }) as Partial<Values>);
    },
    reset: () => setChanges({}),
  };
}
