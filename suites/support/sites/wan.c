/*
 * A wide-area network for kernels without netem: it joins three network namespaces, and delays the
 * real packets between them. Site n of 1 to 3 has the TUN device `wan` and the address 10.88.0.n.
 *
 *     wan <namespace of a> <of b> <of third> <one way a to b, us> <one way to third, us>
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { SITES = 3, THIRD = 2, MTU = 1500, QUEUE = 8192, LAST_BYTE_OF_DESTINATION = 19 };

struct packet {
  long due_us, length;
  int site;
  unsigned char bytes[MTU];
};

/* All packets of a path have one delay, so they fall due in their order. A full queue drops. */
static struct path {
  long delay_us;
  unsigned long first, end;
  struct packet packets[QUEUE];
} paths[2];

static struct pollfd devices[SITES];

static long now_us(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static int open_device(const char *namespace) {
  struct ifreq device = {.ifr_name = "wan", .ifr_flags = IFF_TUN | IFF_NO_PI};
  if (setns(open(namespace, O_RDONLY), CLONE_NEWNET) < 0) perror(namespace), exit(1);
  int tun = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (tun < 0 || ioctl(tun, TUNSETIFF, &device) < 0) perror("wan"), exit(1);
  return tun;
}

static void receive(int from) {
  struct packet packet;
  while ((packet.length = read(devices[from].fd, packet.bytes, MTU)) > 0) {
    packet.site = packet.bytes[LAST_BYTE_OF_DESTINATION] - 1;
    if (packet.bytes[0] >> 4 != 4 || packet.site < 0 || packet.site >= SITES) continue;
    struct path *path = &paths[from == THIRD || packet.site == THIRD];
    packet.due_us = now_us() + path->delay_us;
    if (path->end - path->first < QUEUE) path->packets[path->end++ % QUEUE] = packet;
  }
}

/* Returns the time until the path's next packet is due, or `wait_us` if that is sooner. */
static long deliver(struct path *path, long wait_us) {
  for (; path->first < path->end; path->first++) {
    struct packet *packet = &path->packets[path->first % QUEUE];
    long left_us = packet->due_us - now_us();
    if (left_us > 0) return left_us < wait_us ? left_us : wait_us;
    if (write(devices[packet->site].fd, packet->bytes, packet->length) < 0) perror("wan");
  }
  return wait_us;
}

int main(int count, char **words) {
  if (count != SITES + 3) return 2;
  for (int site = 0; site < SITES; site++)
    devices[site] = (struct pollfd){open_device(words[site + 1]), POLLIN, 0};
  paths[0].delay_us = atol(words[SITES + 1]);
  paths[1].delay_us = atol(words[SITES + 2]);
  prctl(PR_SET_TIMERSLACK, 1);
  for (;;) {
    long wait_us = deliver(&paths[1], deliver(&paths[0], 999999));
    ppoll(devices, SITES, &(struct timespec){0, 1000 * wait_us}, NULL);
    for (int site = 0; site < SITES; site++)
      if (devices[site].revents != 0) receive(site);
  }
}
