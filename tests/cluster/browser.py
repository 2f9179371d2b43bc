"""Headless Chromium, driven by Selenium."""
import os
import shutil
import subprocess

from harness import Skip, check, wait_until
from openapi_check import import_debian_module

# Without these, Chromium tries to reach its maker's servers.
FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update",
         "--disable-sync", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--disable-dev-shm-usage",
         "--disable-crash-reporter", "--window-size=1440,1000"]
PHONE_WIDTH = 390


def npm_modules(package):
    """Fetches PACKAGE, given as NAME@VERSION, unless an earlier test has. Gives its folder node_modules."""
    prefix = "/var/cache/muster-tests/" + package
    if not os.path.exists(prefix + "/node_modules/.package-lock.json"):
        if not shutil.which("npm"):
            raise Skip("npm is needed to fetch " + package)
        subprocess.run(["npm", "install", "--silent", "--ignore-scripts", "--no-audit", "--no-fund", "--prefix", prefix, package],
                       check=True)
    return prefix + "/node_modules"


class Browser:
    """Keeps its files in DIRECTORY. Selectors are CSS. With MUSTER_SCREENSHOTS=DIR, screenshot() saves pictures there."""

    def __init__(self, directory):
        webdriver = import_debian_module("selenium.webdriver")
        self.errors = import_debian_module("selenium.common.exceptions")
        self.keys = webdriver.Keys
        programs = [shutil.which(name) for name in ("chromium", "chromedriver")]
        check(all(programs), "chromium and chromedriver must be on PATH: run deploy/install-packages test")
        os.makedirs(directory)
        options = webdriver.ChromeOptions()
        options.binary_location = programs[0]
        options.set_capability("goog:loggingPrefs", {"browser": "SEVERE"})
        for flag in FLAGS + ["--user-data-dir=%s/profile" % directory] + (["--no-sandbox"] if os.geteuid() == 0 else []):
            options.add_argument(flag)
        options.ignore_local_proxy_environment_variables()
        environment = {"PATH": os.environ["PATH"], "HOME": directory, "TZ": "UTC"}
        service = webdriver.chrome.service.Service(programs[1], env=environment)
        self.driver = webdriver.Chrome(service=service, options=options)

    def close(self):
        self.driver.quit()

    def script(self, text, *arguments):
        return self.driver.execute_script(text, *arguments)

    def go(self, fragment):
        self.script("location.hash = arguments[0]", fragment)

    def texts(self, selector):
        return self.script("return [...document.querySelectorAll(arguments[0])]"
                           ".filter(e => e.checkVisibility()).map(e => e.innerText.trim())", selector)

    def wait_for(self, selector, *parts):
        """Waits until the page has loaded what its address says, and the selected elements show all PARTS. Gives their texts."""
        def shown():
            texts = [] if self.texts("main[aria-busy=true]") else self.texts(selector)
            if not texts or not all(part in "\n".join(texts) for part in parts):
                raise ValueError("the page shows: " + " ".join(self.texts("body"))[:1500])
            return texts
        return wait_until("%s with %r" % (selector, parts), 60, shown)

    def act(self, selector, action):
        """A refresh may replace the element between finding and using it."""
        def attempt():
            try:
                action(self.driver.find_element("css selector", selector))
            except (self.errors.NoSuchElementException, self.errors.StaleElementReferenceException):
                return False
            return True
        wait_until(selector, 60, attempt)

    def click(self, selector):
        self.act(selector, lambda element: element.click())

    def type(self, selector, *keys):
        self.act(selector, lambda element: element.send_keys(*keys))

    def console_errors(self):
        """Since the last call, without the failed requests that the page reports itself."""
        return [entry["message"] for entry in self.driver.get_log("browser") if entry["source"] != "network"]

    def resize(self, width, height):
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                    {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False})

    def fits_width(self, width, name):
        """Whether the page needs no horizontal scrolling in a window of WIDTH, nor on a phone any of its tables.

        Takes a screenshot of its whole height."""
        self.resize(width, 600)
        self.resize(width, self.script("return document.documentElement.scrollHeight"))
        fits = self.script("return document.documentElement.scrollWidth") <= width
        if width <= PHONE_WIDTH:
            fits = fits and not self.script("return [...document.querySelectorAll('.scroll')].some(e => e.scrollWidth > e.clientWidth)")
        self.screenshot("%s-%d" % (name, width))
        self.driver.execute_cdp_cmd("Emulation.clearDeviceMetricsOverride", {})
        return fits

    def screenshot(self, name):
        if "MUSTER_SCREENSHOTS" in os.environ:
            self.driver.save_screenshot(os.path.join(os.environ["MUSTER_SCREENSHOTS"], name + ".png"))
