import * as z from 'zod';

/** The owner and the mode of a file or folder. A name is absent if the machine had none for the number. */
export const FileAccess = z.object({
  /** The nine permission bits. */
  mode: z.int().min(0).max(0o777),
  uid: z.int().min(0),
  gid: z.int().min(0),
  user: z.string().optional(),
  group: z.string().optional(),
});
export type FileAccess = z.infer<typeof FileAccess>;

/** By the path from a base, which is `.` itself. It also has the folders above, such as `..`. */
export const StoredAccess = z.record(z.string(), FileAccess);
export type StoredAccess = z.infer<typeof StoredAccess>;
