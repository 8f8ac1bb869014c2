import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.apache.catalina.Context;
import org.apache.catalina.Wrapper;
import org.apache.catalina.connector.Connector;
import org.apache.catalina.core.StandardHost;
import org.apache.catalina.servlets.WebdavServlet;
import org.apache.catalina.startup.Tomcat;
import org.apache.catalina.util.URLEncoder;
import org.apache.catalina.webresources.StandardRoot;

/**
 * Tomcat with a virtual host for each site. Arguments: the port, a folder for Tomcat's own files, the folder of the
 * sites, and their names. The first site is the default one.
 */
public class TomcatSites {
  public static void main(String[] args) throws Exception {
    Logger.getLogger("").getHandlers()[0].setLevel(Level.SEVERE);
    Tomcat tomcat = new Tomcat();
    tomcat.setBaseDir(args[1]);
    Connector connector = new Connector();
    connector.setPort(Integer.parseInt(args[0]));
    connector.setProperty("address", "127.0.0.1");
    // The test takes an open port to mean that the sites are ready.
    connector.setProperty("bindOnInit", "false");
    tomcat.setConnector(connector);
    tomcat.setHostname(args[3]);
    for (int index = 3; index < args.length; index++) {
      addSite(tomcat, args[index], Path.of(args[2], args[index]));
    }
    tomcat.start();
    tomcat.getServer().await();
  }

  // Early releases of Tomcat 10.1 have no replacement for addServletMappingDecoded.
  @SuppressWarnings("deprecation")
  static void addSite(Tomcat tomcat, String site, Path folder) {
    StandardHost host = new StandardHost();
    host.setName(site);
    tomcat.getEngine().addChild(host);
    Context context = tomcat.addContext(host, "", folder.toString());
    // The test restores files behind Tomcat's back.
    StandardRoot resources = new StandardRoot(context);
    resources.setCachingAllowed(false);
    context.setResources(resources);
    Wrapper servlet = Tomcat.addServlet(context, "webdav", new ReportingServlet(site));
    servlet.addInitParameter("readonly", "false");
    servlet.addInitParameter("listings", "true");
    context.addServletMappingDecoded("/*", "webdav");
  }

  static class ReportingServlet extends WebdavServlet {
    private final String site;

    ReportingServlet(String site) {
      this.site = site;
    }

    @Override
    protected void service(HttpServletRequest request, HttpServletResponse response)
        throws ServletException, IOException {
      response.setHeader("X-Served-Site", site);
      response.setHeader("X-Served-Method", request.getMethod());
      response.setHeader("X-Served-Path", URLEncoder.DEFAULT.encode(getRelativePath(request), StandardCharsets.UTF_8));
      response.setHeader("X-Served-Depth", request.getHeader("Depth"));
      response.setHeader("X-Served-Route", request.getHeader("X-Route"));
      // Tomcat would copy a folder into itself until the path is too long.
      boolean hasDestination = request.getHeader("Destination") != null;
      if (hasDestination && resources.getResource(getRelativePath(request)).isDirectory()) {
        response.setStatus(HttpServletResponse.SC_CONFLICT);
        return;
      }
      try {
        super.service(request, response);
      } catch (RuntimeException | IOException error) {
        // Tomcat's own error page would drop the headers, and so look like a failure of the gateway.
        response.setStatus(HttpServletResponse.SC_INTERNAL_SERVER_ERROR);
      }
    }
  }
}
