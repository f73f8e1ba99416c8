/* Counts POST requests durably in two volumes, and describes its process. Listens on two ports. */
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static long count(const char *path, int is_post) {
  FILE *file = fopen(path, "a");
  if (file == NULL) return -1;
  if (is_post) fputc('.', file);
  fseek(file, 0, SEEK_END);
  fsync(fileno(file));
  long size = ftell(file);
  fclose(file);
  return size;
}

static int can_call_cache(void) {
  struct addrinfo wanted = {.ai_family = AF_INET}, *found;
  if (getaddrinfo("cache", "6379", &wanted, &found) != 0) return 0;
  int peer = socket(AF_INET, SOCK_STREAM, 0);
  int result = connect(peer, found->ai_addr, found->ai_addrlen);
  close(peer);
  return result == 0;
}

int main(int argc, char **argv) {
  int port = fork() == 0 ? 81 : 80;
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
  int server = socket(AF_INET, SOCK_STREAM, 0);
  if (bind(server, (struct sockaddr *)&address, sizeof address) || listen(server, 16)) return 1;
  for (;;) {
    char request[1024], host[64];
    int client = accept(server, NULL, NULL);
    if (read(client, request, sizeof request) > 0) {
      int is_post = request[0] == 'P';
      gethostname(host, sizeof host);
      dprintf(client, "HTTP/1.0 200 OK\r\n\r\ncounts=%ld,%ld port=%d user=%d:%d home=%s host=%s "
              "word=%s argument=%s files=%d cache=%d",
              count("count", is_post), count("/more data/count", is_post), port, getuid(), getgid(),
              getenv("HOME"), host, getenv("WORD"), argv[argc - 1],
              access("/run/secrets/key", R_OK) == 0 && count("settings", 0) == -1,
              can_call_cache());
    }
    close(client);
  }
}
