/**
 * The members of replicas and of their mixin layers that were renamed after version 1.2: for each
 * file that introduces some, their current names by their old ones. See `hook-aliases.ts`.
 */
export const RENAMED_REPLICA_MEMBERS: Record<string, Record<string, string>> = {};
