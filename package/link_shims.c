// A library function that the installed programs replace, so that they run beyond Debian 12.
// This is C because it works on symbols.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>

// libwebsockets looks for its libuv plug-in in folders that were fixed when Debian built it. This
// makes it look beside its own file instead. Returns 0 if the plug-in was loaded.
int lws_plugins_init(void* plugins, const char* const* folders, const char* kind,
                     const char* filter, void* each, void* user) {
  (void)folders;
  __typeof__(lws_plugins_init)* original = dlsym(RTLD_NEXT, "lws_plugins_init");
  Dl_info library;
  if (original == NULL || dladdr(original, &library) == 0) return 1;
  char file[PATH_MAX];
  snprintf(file, sizeof(file), "%s", library.dli_fname);
  const char* const beside[] = {dirname(file), NULL};
  return original(plugins, beside, kind, filter, each, user);
}
