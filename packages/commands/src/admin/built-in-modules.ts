/** The modules of Redis whose commands are built in. Clients choose their commands by these names and versions. */
export const BUILT_IN_MODULES: readonly { readonly name: string; readonly ver: number }[] = [
  { name: 'ReJSON', ver: 80000 },
  { name: 'search', ver: 80000 },
];
