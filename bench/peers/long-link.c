/*
 * A link with a delay and a rate limit, for kernels without netem.
 * Usage: long-link DEVICE DELAY_MS BYTES_PER_SECOND
 *
 * Creates a TUN device, and returns each IPv4 packet to the kernel later, with its source and
 * destination swapped. A socket at the device's address is then reached through any other address
 * of its subnet. The swap changes no checksum. Prints a line once the device exists, and exits when
 * its input closes.
 */
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { SLOTS = 1 << 15, MTU = 1500, SOURCE = 12, DESTINATION = 16, ADDRESS_BYTES = 4 };

struct packet {
  double due_ms;
  ssize_t length;
  unsigned char bytes[MTU];
};

static struct packet ring[SLOTS];

static double now_ms(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1e3 + time.tv_nsec / 1e6;
}

static void swap_addresses(unsigned char *header) {
  unsigned char source[ADDRESS_BYTES];
  memcpy(source, header + SOURCE, ADDRESS_BYTES);
  memcpy(header + SOURCE, header + DESTINATION, ADDRESS_BYTES);
  memcpy(header + DESTINATION, source, ADDRESS_BYTES);
}

int main(int count, char **arguments) {
  if (count != 4) return 2;
  const double delay_ms = atof(arguments[2]), bytes_per_ms = atof(arguments[3]) / 1e3;
  struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
  strncpy(request.ifr_name, arguments[1], IFNAMSIZ - 1);
  const int device = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (device < 0 || ioctl(device, TUNSETIFF, &request) < 0) return perror("long-link"), 1;
  puts("ready");
  fflush(stdout);
  unsigned long taken = 0, returned = 0;
  double free_at_ms = 0;
  for (;;) {
    const int has_room = taken - returned < SLOTS;
    struct pollfd sources[] = {{STDIN_FILENO, POLLIN, 0}, {device, has_room ? POLLIN : 0, 0}};
    poll(sources, 2, taken == returned ? -1 : 1);
    if (sources[0].revents != 0) return 0;
    const double now = now_ms();
    while (taken - returned < SLOTS) {
      struct packet *packet = &ring[taken % SLOTS];
      packet->length = read(device, packet->bytes, MTU);
      if (packet->length <= 0) break;
      if (packet->bytes[0] >> 4 != 4) continue;
      swap_addresses(packet->bytes);
      free_at_ms = (free_at_ms > now ? free_at_ms : now) + packet->length / bytes_per_ms;
      packet->due_ms = free_at_ms + delay_ms;
      taken++;
    }
    for (; returned < taken && ring[returned % SLOTS].due_ms <= now; returned++) {
      const struct packet *packet = &ring[returned % SLOTS];
      if (write(device, packet->bytes, packet->length) < 0) perror("long-link");
    }
  }
}
